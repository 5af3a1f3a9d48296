//! `cni_config`: gives a new node the CNI configuration of its peer, unless a pod writes it.
//!
//! A copy of a plugin's own file would make the node ready before that plugin runs there.

use super::peer_copy::{directories, look, read, write};
use super::{Args, Context, Module, ModuleError, Outcome, Parameter};
use async_trait::async_trait;
use ipnet::IpNet;
use rrecover_base::quote;
use rrecover_clients::etcdctl;
use rrecover_clients::kube_layout::kube_layout;
use rrecover_clients::kubectl::{self, Kubectl, POLL, node_name};
use serde_json::Value;
use std::net::IpAddr;
use std::time::Duration;
use tokio::time::Instant;

pub(super) struct CniConfig;

/// How long the new node may take to register, and to get its pod subnet from the controller manager.
const DEADLINE: Duration = Duration::from_secs(120);

/// Plugins that only add to the configuration of another one.
const META_PLUGINS: [&str; 3] = ["multus", "istio", "linkerd"];

const PARAMETERS: &[Parameter] = &[
    Parameter::required("from"),
    Parameter::required("from_node"),
    Parameter::required("node"),
    Parameter::required("api_host"),
    kubectl::KUBECONFIG,
    kubectl::PORT,
    etcdctl::BIN_DIR,
];

#[async_trait]
impl Module for CniConfig {
    signature!("cni_config", PARAMETERS);

    async fn run(&self, context: &Context, args: &Args) -> Result<Outcome, ModuleError> {
        let from = args.required_text("from")?;
        let peer = context.on(&from).await?;
        let directory = kube_layout(&peer, args).await?.cni_config_dir;
        let (theirs, ours) =
            tokio::try_join!(files(&peer, &directory), files(context, &directory))?;
        let missing: Vec<&str> =
            theirs.iter().filter(|path| !ours.contains(path)).map(String::as_str).collect();
        let nothing = |why: &str| Ok(Outcome::ok(why).with("notes", Vec::<String>::new()));
        if missing.is_empty() {
            return nothing("needs no CNI configuration");
        }
        let api = context.on(&args.required_text("api_host")?).await?;
        let kubectl = Kubectl::new(&api, args).await?;
        let peer_node = node_name("from_node", &args.required_text("from_node")?)?;
        let pods =
            kubectl.get(&format!("/api/v1/pods?fieldSelector=spec.nodeName%3D{peer_node}")).await?;
        let pods =
            pods.map_err(|answer| answer.error(&format!("cannot list the pods on `{peer_node}`")))?;
        if let Some(pod) = writer(&pods.value, &directory) {
            return nothing(&format!("the CNI configuration is left to the pods like {pod}"));
        }
        let (mut notes, old) = (Vec::new(), subnets(&kubectl, &peer_node).await?);
        for path in missing.iter().filter(|_| !context.check) {
            let Some(file) = look(&peer, path).await? else { continue };
            let mut text = read(&peer, path).await?;
            if old.iter().any(|subnet| text.contains(&subnet.to_string())) {
                let node = node_name("node", &args.required_text("node")?)?;
                text = in_subnets(&text, &old, &assigned_subnets(&kubectl, &node).await?);
            } else if text.contains("host-local") && text.contains("\"subnet\"") {
                notes.push(format!(
                    "{path} has the pod subnet of {from}: change it if each node needs its own"
                ));
            }
            directories(&peer, context, &[path]).await?;
            write(context, path, text, &file).await?;
        }
        let verb = if context.check { "would copy" } else { "copied" };
        Ok(Outcome::changed(format!("{verb} {} from `{from}`", missing.join(", ")))
            .with("notes", notes))
    }
}

/// Lists the network configurations in a directory, except those that the runtime or a meta plugin generates.
async fn files(context: &Context, directory: &str) -> Result<Vec<String>, ModuleError> {
    let list = format!("[ ! -d {0} ] || find -L {0} -maxdepth 1 -type f", quote(directory));
    let output = context.must("listing the CNI configuration", list).await?.stdout_text();
    let is_placed = |path: &&str| {
        [".conf", ".conflist", ".json"].iter().any(|end| path.ends_with(end))
            && !path.ends_with("/10-containerd-net.conflist")
            && !META_PLUGINS.iter().any(|name| path.contains(name))
    };
    Ok(output.lines().filter(is_placed).map(str::to_owned).collect())
}

/// Returns the name of a pod in the list that can write to the directory. A mount of the whole host does not count.
fn writer<'a>(pods: &'a Value, directory: &str) -> Option<&'a str> {
    let mounts = |volume: &Value| {
        let path = volume["hostPath"]["path"].as_str().unwrap_or_default().trim_end_matches('/');
        path.matches('/').count() > 1 && format!("{directory}/").starts_with(&format!("{path}/"))
    };
    let writers = pods["items"].as_array()?.iter();
    let writers = writers
        .filter(|pod| pod["spec"]["volumes"].as_array().is_some_and(|all| all.iter().any(mounts)));
    let mut names = writers.filter_map(|pod| pod["metadata"]["name"].as_str());
    names.find(|pod| !META_PLUGINS.iter().any(|name| pod.contains(name)))
}

/// Returns a node's pod subnets; empty if it has none, or is not registered.
async fn subnets(kubectl: &Kubectl<'_>, node: &str) -> Result<Vec<IpNet>, ModuleError> {
    let Ok(seen) = kubectl.get(&format!("/api/v1/nodes/{node}")).await? else {
        return Ok(Vec::new());
    };
    let subnets = seen.value["spec"]["podCIDRs"].as_array().into_iter().flatten();
    Ok(subnets.filter_map(|it| it.as_str()?.parse().ok()).collect())
}

/// Waits until a node has its pod subnets.
async fn assigned_subnets(kubectl: &Kubectl<'_>, node: &str) -> Result<Vec<IpNet>, ModuleError> {
    let end = Instant::now() + DEADLINE;
    loop {
        match subnets(kubectl, node).await? {
            subnets if !subnets.is_empty() => return Ok(subnets),
            _ if Instant::now() < end => tokio::time::sleep(POLL).await,
            _ => {
                return Err(ModuleError::Failed(format!(
                    "node `{node}` has no pod subnet after {} s, so it has no CNI configuration yet: check the \
                     controller manager with `rrecover diagnose`, then run the same command again",
                    DEADLINE.as_secs()
                )));
            }
        }
    }
}

/// Moves each JSON string that is an address or network within an `old` subnet to the `new` subnet of its family.
fn in_subnets(text: &str, old: &[IpNet], new: &[IpNet]) -> String {
    let moved = |word: &str| {
        let (address, length) =
            word.split_once('/').map_or((word, None), |(it, length)| (it, Some(length)));
        let address: IpAddr = address.parse().ok()?;
        let old = old.iter().find(|it| it.contains(&address))?;
        // A route to the whole pod network starts at the first node's subnet.
        if length.is_some_and(|it| it.parse().is_ok_and(|length: u8| length < old.prefix_len())) {
            return None;
        }
        let address = new.iter().find_map(|new| match (address, old.network(), new.network()) {
            (IpAddr::V4(it), IpAddr::V4(old), IpAddr::V4(new)) => Some(IpAddr::V4(it & !old | new)),
            (IpAddr::V6(it), IpAddr::V6(old), IpAddr::V6(new)) => Some(IpAddr::V6(it & !old | new)),
            _ => None,
        })?;
        Some(length.map_or(address.to_string(), |length| format!("{address}/{length}")))
    };
    text.split('"')
        .map(|word| moved(word).unwrap_or_else(|| word.to_owned()))
        .collect::<Vec<_>>()
        .join("\"")
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn the_subnet_of_the_peer_becomes_that_of_the_new_node() {
        let text = |n| {
            format!(
                r#"{{"subnet": "10.244.{n}.0/24", "gateway": "10.244.{n}.1", "v6": "fd00:{n}::/64", "dst": "10.244.4.0/22"}}"#
            )
        };
        let subnets = |n| {
            [format!("10.244.{n}.0/24"), format!("fd00:{n}::/64")].map(|it| it.parse().unwrap())
        };
        assert_eq!(in_subnets(&text(4), &subnets(4), &subnets(3)), text(3));
    }

    #[test]
    fn only_a_network_plugin_that_mounts_the_directory_writes_it() {
        for (name, path, writes) in [
            ("calico-node-a", "/etc/cni/net.d/", true),
            ("weave-net-a", "/etc/cni", true),
            ("node-exporter-a", "/", false),
            ("kube-multus-a", "/etc/cni/net.d", false),
        ] {
            let pods = json!({"items": [{"metadata": {"name": name}, "spec": {"volumes": [{"hostPath": {"path": path}}]}}]});
            assert_eq!(writer(&pods, "/etc/cni/net.d").is_some(), writes, "{name}");
        }
    }
}
