//! Reads k0sctl's `k0sctl.yaml` as an inventory, with the roles of its hosts as groups.

use super::Variable;
use super::tree::Tree;
use rrecover_base::error::{Problem, Problems};
use rrecover_base::yaml::Node;
use serde_json::json;

/// The group of all hosts.
const ALL_HOSTS: &str = "k0s";
/// The jump host, by a name that no host has.
const BASTION: &str = "bastion_host";

/// The hosts of such a file; `None` in any other.
pub(super) fn hosts(top: &Node) -> Option<&[Node]> {
    top.get("apiVersion")?.as_str().filter(|version| version.starts_with("k0sctl."))?;
    top.get("spec")?.get("hosts")?.sequence("`hosts`").ok()
}

/// Reads the hosts into `tree` and notes every mistake in them.
pub(super) fn read(source: &str, hosts: &[Node], tree: &mut Tree) -> Result<(), Problems> {
    let mut problems = Problems::default();
    for group in [ALL_HOSTS, "controller", "worker"] {
        tree.add_group(group);
    }
    let mut names = Vec::new();
    for node in hosts {
        match host(source, node, tree) {
            Ok(name) if names.contains(&name) => problems.push(
                Problem::at(node.location.clone(), format!("two hosts are called `{name}`"))
                    .hint("give each host its own `hostname`"),
            ),
            Ok(name) => names.push(name),
            Err(problem) => problems.push(problem),
        }
    }
    problems.or(())
}

/// Adds a host, and gives its name.
fn host(source: &str, node: &Node, tree: &mut Tree) -> Result<String, Problem> {
    let wrong = |what: &str| Problem::at(node.location.clone(), what);
    let login = node.get("ssh").or_else(|| node.get("openSSH"));
    let address = login.and_then(|login| text(login, "address"));
    let (Some(login), Some(address)) = (login, address) else {
        return Err(wrong("this host has no address")
            .hint("set `address` under `ssh`; only SSH connections are supported"));
    };
    let name = text(node, "hostname").unwrap_or(address).to_owned();
    tree.add_host(&name, ALL_HOSTS, None, source);
    reach(&name, login, tree)?;
    let inside = text(node, "privateAddress").unwrap_or(address);
    for variable in ["ip", "access_ip"] {
        tree.set(&name, variable.to_owned(), Variable::new(json!(inside)))?;
    }
    // A single node has no etcd.
    match text(node, "role").unwrap_or_default() {
        "single" => {}
        "controller+worker" => {
            tree.add_host(&name, "controller", None, source);
            tree.add_host(&name, "worker", None, source);
        }
        role @ ("controller" | "worker") => tree.add_host(&name, role, None, source),
        other => {
            return Err(wrong(&format!("k0sctl has no role `{other}`"))
                .hint("`role` is `controller`, `controller+worker`, `worker` or `single`"));
        }
    }
    if let Some(bastion) = login.get("bastion").filter(|bastion| !bastion.is_null()) {
        tree.add_group("bastion");
        tree.add_host(BASTION, "bastion", None, source);
        reach(BASTION, bastion, tree)?;
    }
    Ok(name)
}

/// How k0sctl logs in to a host; as root where the file doesn't say.
fn reach(name: &str, login: &Node, tree: &mut Tree) -> Result<(), Problem> {
    tree.set(name, "ansible_user".to_owned(), Variable::new(json!("root")))?;
    let given = [
        ("ansible_host", "address"),
        ("ansible_port", "port"),
        ("ansible_user", "user"),
        ("ansible_ssh_private_key_file", "keyPath"),
    ];
    tree.set_given(name, given.map(|(variable, key)| (variable, login.get(key))))
}

/// A text that says something.
fn text<'n>(node: &'n Node, key: &str) -> Option<&'n str> {
    node.get(key).and_then(Node::as_str).filter(|text| !text.is_empty())
}
