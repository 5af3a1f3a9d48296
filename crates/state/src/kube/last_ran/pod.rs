//! Describes a static pod, however it was spelt: in a manifest, a mirror pod or a record.

use super::secrets::{is_masked, masked_value};
use indexmap::IndexMap;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// The defaults that the API server adds to a mirror pod, as JSON.
#[rustfmt::skip]
const DEFAULTS: &[(&str, &str)] = &[
    ("dnsPolicy", "\"ClusterFirst\""), ("enableServiceLinks", "true"), ("hostIPC", "false"), ("hostPID", "false"),
    ("initialDelaySeconds", "0"), ("preemptionPolicy", "\"PreemptLowerPriority\""), ("readOnly", "false"),
    ("schedulerName", "\"default-scheduler\""), ("successThreshold", "1"), ("terminationGracePeriodSeconds", "30"),
    ("terminationMessagePath", "\"/dev/termination-log\""), ("terminationMessagePolicy", "\"File\""),
    ("tolerations", r#"[{"effect":"NoExecute","operator":"Exists"}]"#),
];
/// The prefix of the annotations that the kubelet adds.
const OF_KUBELET: &str = "kubernetes.io/config.";

/// The annotation in which admission lists the resources that a LimitRange has added.
const LIMIT_RANGER: &str = "kubernetes.io/limit-ranger";

/// A Pod object with at least one container. It may contain secrets until it is [masked](Self::masked).
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PodSpec(pub(super) Value);

impl std::fmt::Debug for PodSpec {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.settings().fmt(f)
    }
}

/// A running container, as its runtime has recorded it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Container {
    /// The UID of its pod.
    pub uid: Option<String>,
    pub arguments: Vec<String>,
    /// `NAME=VALUE`, including the image's variables.
    pub environment: Vec<String>,
    /// The host path of each mount point, which the runtime may have resolved.
    pub mounts: IndexMap<String, String>,
}

impl PodSpec {
    /// Returns `None` if the value is not a pod with a name and an image.
    pub fn new(value: Value) -> Option<Self> {
        Some(Self(value))
            .filter(|it| it.0["kind"] == "Pod" && !it.name().is_empty() && !it.image().is_empty())
    }

    /// Parses a manifest in YAML or JSON.
    pub fn parse(text: &str) -> Option<Self> {
        Self::new(rrecover_base::yaml::parse("", text).ok()?.first()?.value())
    }

    /// Formats the pod as kubeadm does.
    pub fn manifest(&self) -> String {
        let layout =
            rrecover_base::yaml::Layout { flow: Some(false), width: 1 << 20, ..Default::default() };
        rrecover_base::yaml::write(&self.0, &layout)
    }

    pub fn name(&self) -> &str {
        text(&self.0["metadata"]["name"])
    }

    /// Returns the value of an annotation.
    pub fn annotation(&self, name: &str) -> Option<&str> {
        self.0["metadata"]["annotations"][name].as_str()
    }

    pub(crate) fn container(&self) -> &Value {
        &self.0["spec"]["containers"][0]
    }

    pub fn image(&self) -> &str {
        text(&self.container()["image"])
    }

    /// Returns the images of all containers.
    pub fn images(&self) -> impl Iterator<Item = &str> {
        ["containers", "initContainers"]
            .into_iter()
            .flat_map(|list| items(&self.0["spec"][list]))
            .map(|it| text(&it["image"]))
    }

    /// Returns the pod as JSON, without the environment of its containers.
    pub(crate) fn without_variables(&self) -> String {
        let mut pod = self.0.clone();
        for list in ["/spec/containers", "/spec/initContainers"] {
            let containers = pod.pointer_mut(list).and_then(Value::as_array_mut);
            for container in containers.into_iter().flatten().filter_map(Value::as_object_mut) {
                container.remove("env");
            }
        }
        pod.to_string()
    }

    /// Whether the kubelet starts a container again, however it has ended.
    pub(crate) fn always_restarts(&self) -> bool {
        ["", "Always"].contains(&text(&self.0["spec"]["restartPolicy"]))
    }

    /// Returns the memory limit of the first container, such as `512Mi`.
    pub fn memory_limit(&self) -> Option<String> {
        let limit = self.container().pointer("/resources/limits/memory")?;
        Some(limit.as_str().map_or_else(|| limit.to_string(), str::to_owned))
    }

    /// Returns the URLs of the first container's liveness and startup probes, if these name a host and need no headers.
    pub fn probes(&self) -> impl Iterator<Item = String> {
        let container = self.container();
        ["livenessProbe", "startupProbe"].into_iter().filter_map(|kind| {
            let get = Some(&container[kind]["httpGet"]).filter(|it| it["httpHeaders"].is_null())?;
            let named = items(&container["ports"]).find(|it| it["name"] == get["port"]);
            let port = named.map_or(&get["port"], |it| &it["containerPort"]).as_u64()?;
            let scheme = if get["scheme"] == "HTTPS" { "https" } else { "http" };
            let host = get["host"].as_str()?;
            let host = if host.contains(':') { format!("[{host}]") } else { host.to_owned() };
            let url =
                format!("{scheme}://{host}:{port}/{}", text(&get["path"]).trim_start_matches('/'));
            (!url.contains(char::is_whitespace)).then_some(url)
        })
    }

    /// Returns the command line of the first container's binary as kubeadm spells it, also if a shell starts the binary.
    pub fn command(&self) -> Vec<String> {
        match words(self.container()).collect::<Vec<_>>()[..] {
            [shell, option, script, ..]
                if shell.ends_with("sh") && option.starts_with('-') && option.ends_with('c') =>
            {
                let script = script.replace("\\\n", " ").replace(['"', '\''], "");
                let start =
                    script.split(['\n', ';', '|', '&']).max_by_key(|it| it.matches(" --").count());
                let words = start.unwrap_or_default().split_whitespace();
                joined(words.skip_while(|it| *it == "exec").take_while(|it| !it.contains('>')))
            }
            _ => arguments(self.container()),
        }
    }

    /// Lists the images, arguments, environment, mounts, users and resources, one per line, with secrets masked. Two
    /// pods run the same if these lists are equal.
    pub fn settings(&self) -> Vec<String> {
        let masked = self.masked();
        let (spec, mut all) = (&masked.0["spec"], Vec::new());
        for field in ["hostNetwork", "hostAliases", "securityContext"] {
            flatten(field, &spec[field], &mut all);
        }
        for (at, one) in
            items(&spec["containers"]).chain(items(&spec["initContainers"])).enumerate()
        {
            let mut own = arguments(one);
            for field in ["image", "securityContext", "resources"] {
                flatten(field, &one[field], &mut own);
            }
            own.extend(items(&one["env"]).map(|it| {
                let field = text(&it["valueFrom"]["fieldRef"]["fieldPath"]);
                format!("env {}={field}{}", text(&it["name"]), text(&it["value"]))
            }));
            own.extend(items(&one["volumeMounts"]).map(|it| {
                let source = masked.host_path(it).unwrap_or_else(|| text(&it["name"]).to_owned());
                let mode = if it["readOnly"] == true { " (ro)" } else { "" };
                format!("mount {source} at {}{mode}", text(&it["mountPath"]))
            }));
            let prefix = if at == 0 { String::new() } else { format!("{}: ", text(&one["name"])) };
            all.extend(own.iter().map(|line| format!("{prefix}{line}")));
        }
        // The sort is stable, because the order of a repeated flag matters.
        all.sort_by(|a, b| a.split('=').next().cmp(&b.split('=').next()));
        all
    }

    /// Whether no flag of the first container has its value in a separate word.
    pub fn is_normalized(&self) -> bool {
        words(self.container()).eq(arguments(self.container()))
    }

    /// Returns the same pod with each flag of the first container as `--name=value`, all in one list.
    #[must_use]
    pub fn normalized(&self) -> Self {
        self.with_flags(&IndexMap::new())
    }

    /// Returns the pod with these flags of the first container set. `None` removes a flag.
    #[must_use]
    pub fn with_flags(&self, flags: &IndexMap<String, Option<String>>) -> Self {
        let mut words = arguments(self.container());
        words.retain(|word| flag(word).is_none_or(|(name, _)| !flags.contains_key(name)));
        words.extend(
            flags.iter().filter_map(|(name, value)| Some(format!("--{name}={}", value.as_ref()?))),
        );
        let mut changed = self.clone();
        if let Some(Value::Object(container)) = changed.0.pointer_mut("/spec/containers/0") {
            container.shift_remove("args");
            // Without `command`, the image's entry point takes the arguments.
            let list = if container.contains_key("command") { "command" } else { "args" };
            container.insert(list.to_owned(), json!(words));
        }
        changed
    }

    /// Whether the runtime may have created `container` from this pod. `resolved` has the real paths of directories.
    pub fn explains(&self, container: &Container, resolved: &IndexMap<String, String>) -> bool {
        let (own, summary) = (words(self.container()).collect::<Vec<_>>(), self.summary());
        let is_opaque = |word: &str| word.contains("$(") || is_masked(word);
        // Without `command`, the image's entry point comes first.
        let has_all =
            own.len() == container.arguments.len() || self.container()["command"].is_null();
        let mut arguments = own.iter().rev().zip(container.arguments.iter().rev());
        let mut env = summary
            .env
            .iter()
            .filter_map(|(name, value)| Some(format!("{name}={}", value.as_ref()?)));
        let is_mounted = |(point, source): (&String, &Option<String>)| {
            let Some(found) = container.mounts.get(point.trim_end_matches('/')) else {
                return false;
            };
            source.iter().all(|it| it == found || resolved.get(it).is_none_or(|real| real == found))
        };
        has_all
            && arguments.all(|(own, running)| own == running || is_opaque(own))
            && env.all(|it| container.environment.contains(&it) || is_opaque(&it))
            && summary.mounts.iter().all(is_mounted)
    }

    /// Returns the pod with digests in place of possible secrets.
    #[must_use]
    pub fn masked(&self) -> Self {
        let mut masked = self.clone();
        mask_all(&mut masked.0);
        masked
    }

    /// Fills the masked values from other copies of the pod; `None` if none of them has one of the values.
    pub fn unmasked(&self, copies: impl IntoIterator<Item = Self>) -> Option<Self> {
        let (mut known, mut whole, mut is_whole) = (IndexMap::new(), self.clone(), true);
        for mut copy in copies {
            each_text("", &mut copy.0, &mut |name, text| {
                known.insert(masked_word(name, text), text.clone());
            });
        }
        each_text("", &mut whole.0, &mut |_, text| {
            *text = known.get(text).unwrap_or(text).clone();
            is_whole &= !is_masked(text);
        });
        is_whole.then_some(whole)
    }
}

impl Mirror {
    /// Recovers the static pod from a Pod of the API; `None` if that is not a mirror pod.
    pub fn of(pod: &Value) -> Option<Self> {
        let (metadata, mut spec) = (&pod["metadata"], pod["spec"].as_object()?.clone());
        let mut annotations = metadata["annotations"].as_object()?.clone();
        let own = |name: &str| metadata["annotations"][format!("{OF_KUBELET}{name}")].as_str();
        annotations.retain(|name, _| !name.starts_with(OF_KUBELET));
        let limits = annotations.shift_remove(LIMIT_RANGER).unwrap_or_default();
        let node = spec.shift_remove("nodeName")?.as_str()?.to_owned();
        let name = text(&metadata["name"]).strip_suffix(&format!("-{node}"))?;
        let mut manifest = json!({
            "apiVersion": "v1",
            "kind": "Pod",
            "metadata": {"name": name, "namespace": metadata["namespace"], "labels": metadata["labels"], "annotations": annotations},
            "spec": spec,
        });
        for added in text(&limits).trim_start_matches("LimitRanger plugin set: ").split("; ") {
            remove_resources(&mut manifest["spec"], added);
        }
        remove_defaults(&mut manifest);
        let is_ready = |it: &Value| it["type"] == "Ready" && it["status"] == "True";
        Some(Self {
            pod: RanPod { spec: PodSpec::new(manifest)?, uid: Some(own("mirror")?.to_owned()) },
            at: own("seen").and_then(|it| it.parse().ok()).map_or(0, jiff::Timestamp::as_second),
            node,
            was_ready: items(&pod["status"]["conditions"]).any(is_ready),
            is_partial: false,
        })
    }
}

/// Removes the resources that a phrase such as `cpu, memory limit for container etcd` names.
fn remove_resources(spec: &mut Value, phrase: &str) -> Option<()> {
    let (what, container) = phrase.split_once(" for ")?;
    let ((names, kind), (list, name)) = (what.rsplit_once(' ')?, container.rsplit_once(' ')?);
    let list = spec.get_mut(if list == "container" { "containers" } else { "initContainers" })?;
    let container = list.as_array_mut()?.iter_mut().find(|it| it["name"] == name)?;
    let values = container.pointer_mut(&format!("/resources/{kind}s"))?.as_object_mut()?;
    values.retain(|name, _| names.split(", ").all(|it| it != name));
    Some(())
}

pub(crate) fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

pub(crate) fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

fn words(container: &Value) -> impl Iterator<Item = &str> {
    items(&container["command"]).chain(items(&container["args"])).map(text)
}

fn arguments(container: &Value) -> Vec<String> {
    joined(words(container))
}

/// Returns the last value of each flag of a command line, by name without dashes.
pub fn flags<'a>(words: impl Iterator<Item = &'a str>) -> IndexMap<String, String> {
    joined(words)
        .iter()
        .filter_map(|word| flag(word))
        .map(|(name, value)| (name.to_owned(), value.to_owned()))
        .collect()
}

/// Returns a command line with `--name value` joined to `--name=value`.
fn joined<'a>(words: impl Iterator<Item = &'a str>) -> Vec<String> {
    let mut all: Vec<String> = Vec::new();
    for word in words {
        match all.last_mut().filter(|last| awaits_value(last) && !word.starts_with('-')) {
            Some(last) => *last = format!("{last}={word}"),
            None => all.push(word.to_owned()),
        }
    }
    all
}

fn awaits_value(word: &str) -> bool {
    word.starts_with("--") && !word.contains(['=', ' '])
}

/// Splits an argument into the flag's name and value.
fn flag(word: &str) -> Option<(&str, &str)> {
    let flag = word.strip_prefix("--")?;
    Some(flag.split_once(['=', ' ']).unwrap_or((flag, "")))
}

/// Masks a text of the field `name`. A flag keeps its own name.
pub(super) fn masked_word(name: &str, word: &str) -> String {
    match flag(word) {
        Some((flag, value)) => {
            word[..word.len() - value.len()].to_owned() + &masked_value(flag, value)
        }
        None => masked_value(name, word),
    }
}

/// Replaces each possible secret in a value with its digest.
pub(super) fn mask_all(value: &mut Value) {
    each_text("", value, &mut |name, text| *text = masked_word(name, text));
}

/// Calls `visit` for each text, with the name of its field, variable or flag.
fn each_text(name: &str, value: &mut Value, visit: &mut dyn FnMut(&str, &mut String)) {
    match value {
        Value::String(text) => visit(name, text),
        Value::Array(items) => {
            let mut before = String::new();
            for item in items {
                each_text(if awaits_value(&before) { &before } else { name }, item, visit);
                text(item).clone_into(&mut before);
            }
        }
        Value::Object(fields) => {
            let variable = fields.get("name").map_or_default(text).to_uppercase();
            for (key, value) in fields {
                each_text(if key == "value" { &variable } else { key }, value, visit);
            }
        }
        _ => {}
    }
}

/// Adds a line `PATH VALUE` for each value below `value`.
fn flatten(path: &str, value: &Value, lines: &mut Vec<String>) {
    match value {
        Value::Null => {}
        Value::String(text) => lines.push(format!("{path} {text}")),
        Value::Array(items) => items.iter().for_each(|item| flatten(path, item, lines)),
        Value::Object(all) => {
            for (key, it) in all {
                flatten(&format!("{path}.{key}"), it, lines);
            }
        }
        other => lines.push(format!("{path} {other}")),
    }
}

pub(super) fn remove_defaults(value: &mut Value) {
    let is_default = |name: &str, value: &Value| {
        let mut named = DEFAULTS.iter().filter(|(field, _)| *field == name);
        value.is_null() || named.any(|(_, it)| it.parse::<Value>().is_ok_and(|it| it == *value))
    };
    match value {
        Value::Array(items) => items.iter_mut().for_each(remove_defaults),
        Value::Object(fields) => {
            fields.retain(|name, value| !is_default(name, value));
            fields.values_mut().for_each(remove_defaults);
        }
        _ => {}
    }
}

/// A static pod that the kubelet has run.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RanPod {
    pub spec: PodSpec,
    /// The pod's UID, which the kubelet derives from the manifest.
    pub uid: Option<String>,
}

/// The copy of a static pod that its kubelet has stored in the API.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Mirror {
    pub pod: RanPod,
    pub node: String,
    /// When the kubelet read the manifest, in seconds since 1970.
    pub at: i64,
    pub was_ready: bool,
    /// Whether the stored pod has fields that could not be decoded.
    pub is_partial: bool,
}

impl PodSpec {
    pub(crate) fn host_path(&self, mount: &Value) -> Option<String> {
        let volume = items(&self.0["spec"]["volumes"]).find(|it| it["name"] == mount["name"])?;
        let below = mount["subPath"].as_str().map_or_default(|path| format!("/{path}"));
        Some(format!("{}{below}", volume["hostPath"]["path"].as_str()?))
    }
}
