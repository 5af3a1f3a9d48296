//! Edits kubeadm's YAML line by line, leaving every other byte unchanged.
//!
//! Positions come from the parser. The result is parsed again and must equal the desired document, so unexpected
//! formatting causes an error rather than a corrupted file.

use rrecover_base::url::Url;
use rrecover_base::yaml::{Node, NodeKind, parse};
use serde_json::Value;

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(super) enum EditError {
    #[error("the text cannot be parsed as YAML: {0}")]
    NotYaml(String),
    #[error("`{0}` is missing, or is not in the form that kubeadm writes")]
    Missing(&'static str),
    #[error("`{0}` is not in the YAML block style that kubeadm writes: edit the value by hand")]
    Shape(&'static str),
    #[error("`apiEndpoints` would be left without any control plane")]
    LastNode,
}

const ENDPOINTS: &str = "etcd.external.endpoints";
const HTTP_ENDPOINTS: &str = "etcd.external.httpEndpoints";
const CONTROL_PLANE: &str = "controlPlaneEndpoint";
const API_ENDPOINTS: &str = "apiEndpoints";
const ARGUMENTS: &str = "apiServer.extraArgs";
const ETCD_ARGUMENTS: &str = "etcd.local.extraArgs";
const SERVER: &str = "clusters[].cluster.server";

/// Sets the external etcd endpoints and the control plane endpoint in a kubeadm configuration. Other documents in the
/// file are left unchanged, and so is an etcd that is not external.
pub(super) fn cluster_configuration(
    text: &str,
    etcd: Option<&[String]>,
    control_plane: Option<&str>,
) -> Result<String, EditError> {
    let mut text = text.to_owned();
    for at in 0..documents(&text)?.len() {
        if let Some(etcd) = etcd {
            text = edit_document(&text, at, |lines, node| endpoints(lines, node, etcd))?;
            text = edit_document(&text, at, |lines, node| http_endpoints(lines, node, etcd))?;
        }
        if let Some(endpoint) = control_plane {
            text = edit_document(&text, at, |lines, node| control(lines, node, endpoint))?;
        }
    }
    Ok(text)
}

/// Changes the value of an existing API server argument in a kubeadm configuration.
pub(super) fn api_server_argument(
    text: &str,
    name: &str,
    value: &str,
) -> Result<String, EditError> {
    let mut text = text.to_owned();
    for at in 0..documents(&text)?.len() {
        text = edit_document(&text, at, |lines, node| argument(lines, node, name, value))?;
    }
    Ok(text)
}

/// Sets an argument of stacked etcd in a kubeadm configuration. A configuration with an external etcd is not changed.
pub(super) fn etcd_argument(text: &str, name: &str, value: &str) -> Result<String, EditError> {
    let mut text = text.to_owned();
    for at in 0..documents(&text)?.len() {
        text = edit_document(&text, at, |lines, node| local_etcd(lines, node, name, value))?;
    }
    Ok(text)
}

/// Removes the nodes in `forget` from the `ClusterStatus` document, which kubeadm maintained up to version 1.21.
pub(super) fn cluster_status(text: &str, forget: &[String]) -> Result<String, EditError> {
    let document = only_document(text)?;
    let Some(node) = document.get(API_ENDPOINTS) else { return Ok(text.to_owned()) };
    if node.is_null() {
        return Ok(text.to_owned());
    }
    let entries = node.mapping(API_ENDPOINTS).map_err(|_| EditError::Missing(API_ENDPOINTS))?;
    let goes = |key: &Node| forget.contains(&key.key_text());
    if !entries.iter().any(|(key, _)| goes(key)) {
        return Ok(text.to_owned());
    }
    if entries.iter().all(|(key, _)| goes(key)) {
        return Err(EditError::LastNode);
    }
    let mut wanted = document.value();
    if let Some(nodes) = wanted[API_ENDPOINTS].as_object_mut() {
        nodes.retain(|name, _| !forget.contains(name));
    }
    let lines = lines(text);
    let stays = |at: usize| {
        let inside = |key: &Node| key.location.line - 1 == at || depends(&lines, key, at);
        !entries.iter().any(|(key, _)| goes(key) && inside(key))
    };
    let kept: String = (0..lines.len()).filter(|at| stays(*at)).map(|at| lines[at]).collect();
    proven(kept, 0, &wanted, API_ENDPOINTS)
}

pub(super) fn kubeconfig_server(text: &str, server: &str) -> Result<String, EditError> {
    let document = only_document(text)?;
    let missing = || EditError::Missing(SERVER);
    let clusters = document.get("clusters").ok_or_else(missing)?;
    let clusters = clusters.sequence("clusters").map_err(|_| missing())?;
    let mut wanted = document.value();
    let mut lines: Vec<String> = lines(text).into_iter().map(str::to_owned).collect();
    for (at, cluster) in clusters.iter().enumerate() {
        let node = cluster.get("cluster").and_then(|cluster| cluster.get("server"));
        let node = node.ok_or_else(missing)?;
        set_scalar(&mut lines, node, server).ok_or(EditError::Shape(SERVER))?;
        wanted["clusters"][at]["cluster"]["server"] = Value::from(server);
    }
    if clusters.is_empty() {
        return Err(missing());
    }
    proven(lines.concat(), 0, &wanted, SERVER)
}

/// An edit's result: the new lines, the value that they must parse to, and the edited key; `None` if nothing changed.
type Edited = Option<(Vec<String>, Value, &'static str)>;

/// Applies `edit` to the document at index `at`, if that is a `ClusterConfiguration`.
fn edit_document(
    text: &str,
    at: usize,
    edit: impl Fn(Vec<String>, &Node) -> Result<Edited, EditError>,
) -> Result<String, EditError> {
    let documents = documents(text)?;
    let Some(node) = documents.get(at) else { return Ok(text.to_owned()) };
    if node.get("kind").and_then(Node::as_str) != Some("ClusterConfiguration") {
        return Ok(text.to_owned());
    }
    let lines = lines(text).into_iter().map(str::to_owned).collect();
    match edit(lines, node)? {
        None => Ok(text.to_owned()),
        Some((lines, wanted, key)) => proven(lines.concat(), at, &wanted, key),
    }
}

fn external(document: &Node) -> Option<&Node> {
    document.get("etcd")?.get("external").filter(|external| !external.is_null())
}

fn endpoints(lines: Vec<String>, document: &Node, wanted: &[String]) -> Result<Edited, EditError> {
    let Some(external) = external(document) else { return Ok(None) };
    let list = external.get("endpoints").ok_or(EditError::Missing(ENDPOINTS))?;
    urls(lines, document, (ENDPOINTS, list), wanted)
}

/// Updates the health check endpoints that kubeadm keeps since 1.36, preserving their scheme and port.
fn http_endpoints(
    lines: Vec<String>,
    document: &Node,
    wanted: &[String],
) -> Result<Edited, EditError> {
    let list = external(document).and_then(|external| external.get("httpEndpoints"));
    let first = list.and_then(|list| list.sequence(HTTP_ENDPOINTS).ok()?.first()?.as_str());
    let (Some(list), Some(first)) = (list, first) else { return Ok(None) };
    let wanted: Option<Vec<String>> = wanted.iter().map(|url| like(url, first)).collect();
    let wanted = wanted.ok_or(EditError::Missing(HTTP_ENDPOINTS))?;
    urls(lines, document, (HTTP_ENDPOINTS, list), &wanted)
}

/// Combines the host of `url` with the scheme and port of `model`.
fn like(url: &str, model: &str) -> Option<String> {
    let (Url { host, .. }, Url { scheme, port, rest, .. }) = (Url::split(url), Url::split(model));
    (!scheme.is_empty() && !port.is_empty()).then(|| format!("{scheme}://{host}:{port}{rest}"))
}

/// Edits a YAML list so that it contains exactly the desired URLs.
fn urls(
    mut lines: Vec<String>,
    document: &Node,
    (key, list): (&'static str, &Node),
    wanted: &[String],
) -> Result<Edited, EditError> {
    let missing = || EditError::Missing(key);
    let items = list.sequence(key).map_err(|_| missing())?;
    let found: Vec<&str> = items.iter().filter_map(Node::as_str).collect();
    let (Some(first), Some(last)) = (items.first(), items.last()) else { return Err(missing()) };
    let stays = |item: &Node| item.as_str().is_some_and(|it| wanted.iter().any(|one| one == it));
    let new: Vec<&String> = wanted.iter().filter(|it| !found.contains(&it.as_str())).collect();
    if new.is_empty() && items.iter().all(stays) {
        return Ok(None);
    }
    let (first, last) = (first.location.line - 1, last.location.line - 1);
    let model = lines.get(first).ok_or(EditError::Shape(key))?;
    let indentation = &model[..model.len() - model.trim_start().len()];
    let added: String = new.iter().flat_map(|it| [indentation, "- ", it, "\n"]).collect();
    let mut meaning: Vec<&str> = found.clone();
    meaning.retain(|it| wanted.iter().any(|one| one == it));
    meaning.extend(new.iter().map(|it| it.as_str()));
    let mut value = document.value();
    value["etcd"]["external"][key.rsplit('.').next().unwrap_or(key)] = Value::from(meaning);
    if let Some(line) = lines.get_mut(last) {
        if !line.ends_with('\n') {
            line.push('\n');
        }
        line.push_str(&added);
    }
    for item in items.iter().filter(|item| !stays(item)) {
        let at = item.location.line - 1;
        let line = &mut lines[at];
        let end = line.find('\n').map_or(line.len(), |end| end + 1);
        line.drain(..end);
    }
    Ok(Some((lines, value, key)))
}

fn control(mut lines: Vec<String>, document: &Node, endpoint: &str) -> Result<Edited, EditError> {
    let shape = EditError::Shape(CONTROL_PLANE);
    match document.get(CONTROL_PLANE) {
        Some(node) if node.as_str() == Some(endpoint) => return Ok(None),
        Some(node) if !node.is_null() => {
            set_scalar(&mut lines, node, endpoint).ok_or(shape)?;
        }
        Some(_) => return Err(shape),
        None => {
            // Insert after `apiVersion`, which every kubeadm document has on its own line.
            let entries = document.mapping("a document").map_err(|_| shape.clone())?;
            let version = entries.iter().find(|(key, _)| key.as_str() == Some("apiVersion"));
            let at = version.ok_or_else(|| shape.clone())?.0.location.line - 1;
            let line = lines.get_mut(at).ok_or(shape)?;
            if !line.ends_with('\n') {
                line.push('\n');
            }
            line.push_str(&format!("{CONTROL_PLANE}: {}\n", scalar(endpoint)));
        }
    }
    let mut value = document.value();
    value[CONTROL_PLANE] = Value::from(endpoint);
    Ok(Some((lines, value, CONTROL_PLANE)))
}

/// Changes one argument in `apiServer.extraArgs`. That field is a mapping, or since v1beta4 a list of names and values.
fn argument(
    mut lines: Vec<String>,
    document: &Node,
    name: &str,
    new: &str,
) -> Result<Edited, EditError> {
    let arguments = document.get("apiServer").and_then(|server| server.get("extraArgs"));
    let Some(arguments) = arguments else { return Ok(None) };
    let mut meaning = document.value();
    let place = &mut meaning["apiServer"]["extraArgs"];
    let (node, place) = match &arguments.kind {
        NodeKind::Sequence(items) => {
            let named = |item: &Node| item.get("name").and_then(Node::as_str) == Some(name);
            let Some(at) = items.iter().position(named) else { return Ok(None) };
            (items[at].get("value"), &mut place[at]["value"])
        }
        _ => (arguments.get(name), &mut place[name]),
    };
    let Some(node) = node.filter(|node| node.as_str() != Some(new)) else { return Ok(None) };
    set_scalar(&mut lines, node, new).ok_or(EditError::Shape(ARGUMENTS))?;
    *place = Value::from(new);
    Ok(Some((lines, meaning, ARGUMENTS)))
}

/// Rewrites `etcd.local.extraArgs` as one line of JSON, which is valid YAML whether the field is a mapping or a list.
fn local_etcd(
    mut lines: Vec<String>,
    document: &Node,
    name: &str,
    value: &str,
) -> Result<Edited, EditError> {
    let local = document.get("etcd").and_then(|etcd| etcd.get("local"));
    let Some(NodeKind::Mapping(entries)) = local.map(|local| &local.kind) else { return Ok(None) };
    let mut meaning = document.value();
    let is_list = !["v1beta2", "v1beta3"]
        .iter()
        .any(|old| meaning["apiVersion"].as_str().is_some_and(|it| it.ends_with(old)));
    let arguments = &mut meaning["etcd"]["local"]["extraArgs"];
    let before = arguments.clone();
    if is_list {
        let others =
            before.as_array().into_iter().flatten().filter(|it| it["name"] != name).cloned();
        *arguments = others.chain([serde_json::json!({"name": name, "value": value})]).collect();
    } else if before.is_null() || before.is_object() {
        arguments[name] = value.into();
    }
    if *arguments == before {
        return Ok(None);
    }
    let old = entries.iter().map(|(key, _)| key).find(|key| key.as_str() == Some("extraArgs"));
    let key =
        old.or(entries.first().map(|(key, _)| key)).ok_or(EditError::Shape(ETCD_ARGUMENTS))?;
    let (first, indentation) = (key.location.line - 1, " ".repeat(key.location.column - 1));
    let belongs = |line: &&String| {
        line.strip_prefix(&indentation).is_some_and(|rest| rest.starts_with([' ', '-']))
    };
    let count = old.map_or(0, |_| 1 + lines[first + 1..].iter().take_while(belongs).count());
    lines.splice(first..first + count, [format!("{indentation}extraArgs: {arguments}\n")]);
    Ok(Some((lines, meaning, ETCD_ARGUMENTS)))
}

fn set_scalar(lines: &mut [String], node: &Node, new: &str) -> Option<()> {
    let line = lines.get_mut(node.location.line.checked_sub(1)?)?;
    let start = line.char_indices().nth(node.location.column.checked_sub(1)?)?.0;
    let rest = &line[start..];
    let length = match rest.chars().next()? {
        // The addresses that are replaced here contain no quotes or escapes.
        quote @ ('"' | '\'') => rest[1..].find(quote)? + 2,
        _ => rest.find(" #").unwrap_or(rest.len()).min(rest.trim_end().len()),
    };
    let length = rest[..length].trim_end().len();
    line.replace_range(start..start + length, &scalar(new));
    Some(())
}

/// Formats an address for YAML, quoting it if a leading bracket would start a list.
fn scalar(address: &str) -> String {
    if address.starts_with('[') { format!("'{address}'") } else { address.to_owned() }
}

/// Returns whether line `at` belongs to the value of `key`: it follows the key and is indented further.
fn depends(lines: &[&str], key: &Node, at: usize) -> bool {
    let first = key.location.line;
    let further_in = |line: &&str| {
        let body = line.trim_start();
        body.is_empty() || line.len() - body.len() >= key.location.column
    };
    at >= first && lines.get(first..=at).is_some_and(|lines| lines.iter().all(further_in))
}

/// Returns `text` if its YAML document at index `at` parses to exactly `wanted`, and an error otherwise.
fn proven(text: String, at: usize, wanted: &Value, key: &'static str) -> Result<String, EditError> {
    let documents = documents(&text).map_err(|_| EditError::Shape(key))?;
    let means = documents.get(at).map(Node::value);
    if means.as_ref() == Some(wanted) { Ok(text) } else { Err(EditError::Shape(key)) }
}

fn documents(text: &str) -> Result<Vec<Node>, EditError> {
    parse("kubeadm's configuration", text)
        .map_err(|problem| EditError::NotYaml(problem.to_string()))
}

fn only_document(text: &str) -> Result<Node, EditError> {
    let mut documents = documents(text)?;
    match documents.pop() {
        Some(node) if documents.is_empty() && matches!(node.kind, NodeKind::Mapping(_)) => Ok(node),
        _ => Err(EditError::NotYaml("the document is not a single mapping".to_owned())),
    }
}

fn lines(text: &str) -> Vec<&str> {
    text.split_inclusive('\n').collect()
}
