//! Reads RKE 1's `cluster.yml` as an inventory, with its nodes as hosts and their roles as groups.

use super::Variable;
use super::tree::Tree;
use rrecover_base::error::{Problem, Problems};
use rrecover_base::yaml::Node;

/// The group of all nodes. No other inventory has it.
const ALL_NODES: &str = "rke";
/// The jump host, by a name that no node has.
const BASTION: &str = "bastion_host";
const ROLES: [&str; 3] = ["controlplane", "etcd", "worker"];

/// The nodes of such a file; `None` in any other.
pub(super) fn nodes(top: &Node) -> Option<&[Node]> {
    let nodes = top.get("nodes")?;
    // A group of an inventory may be called so, and be empty.
    let is_its = || nodes.is_null() && top.get("kubernetes_version").is_some();
    nodes.sequence("`nodes`").ok().or_else(|| is_its().then_some(&[][..]))
}

/// Reads the nodes into `tree` and notes every mistake in them.
pub(super) fn read(
    source: &str,
    top: &Node,
    nodes: &[Node],
    tree: &mut Tree,
) -> Result<(), Problems> {
    let mut problems = Problems::default();
    if nodes.is_empty() {
        let at = top.get("nodes").map_or(&top.location, |nodes| &nodes.location);
        problems.push(Problem::at(at.clone(), "this RKE file has no nodes").hint(
            "list the cluster's hosts below `nodes`, each with `address`, `user` and `role`",
        ));
    }
    tree.add_group(ALL_NODES);
    let mut names = Vec::new();
    for node in nodes {
        match host(source, top, node, tree) {
            Ok(name) if names.contains(&name) => problems.push(
                Problem::at(node.location.clone(), format!("two nodes are called `{name}`"))
                    .hint("give each node its own `hostname_override`"),
            ),
            Ok(name) => names.push(name),
            Err(problem) => problems.push(problem),
        }
    }
    // RKE writes one without an address into each new file.
    if let Some(bastion) = top.get("bastion_host").filter(|host| text(host, "address").is_some()) {
        tree.add_group("bastion");
        tree.add_host(BASTION, "bastion", None, source);
        if let Err(problem) = login(BASTION, bastion, top, tree) {
            problems.push(problem);
        }
    }
    problems.or(())
}

/// Adds a node, and gives its name.
fn host(source: &str, top: &Node, node: &Node, tree: &mut Tree) -> Result<String, Problem> {
    let wrong = |what: String| Problem::at(node.location.clone(), what);
    let address = text(node, "address").ok_or_else(|| {
        wrong("this node has no address".to_owned()).hint("RKE requires `address` for every node")
    })?;
    // As RKE calls it.
    let name = text(node, "hostname_override").unwrap_or(address).to_lowercase();
    tree.add_host(&name, ALL_NODES, None, source);
    login(&name, node, top, tree)?;
    let inside = text(node, "internal_address").unwrap_or(address);
    let member = format!("etcd-{name}");
    // Where RKE keeps the cluster's state, on this machine.
    let state = std::path::absolute(source).unwrap_or_else(|_| source.into());
    let state = state.with_extension("rkestate").display().to_string();
    for (variable, value) in [
        ("ip", inside),
        ("access_ip", inside),
        ("etcd_member_name", &member),
        ("rke_state_file", &state),
    ] {
        tree.set(&name, variable.to_owned(), Variable::new(value))?;
    }
    let hint = "`role` is a list of `controlplane`, `etcd` and `worker`";
    let roles = node.get("role").map(|roles| roles.sequence("`role`")).transpose();
    let roles = roles.map_err(|problem| problem.hint(hint))?.unwrap_or_default();
    if roles.is_empty() {
        return Err(wrong(format!("the node `{name}` has no role")).hint(hint));
    }
    for role in roles {
        let known = role.as_str().filter(|role| ROLES.contains(role)).ok_or_else(|| {
            let found = role.key_text();
            Problem::at(role.location.clone(), format!("RKE has no role `{found}`")).hint(hint)
        })?;
        tree.add_group(known);
        tree.add_host(&name, known, None, source);
    }
    Ok(name)
}

/// How RKE logs in to a host.
fn login(name: &str, node: &Node, top: &Node, tree: &mut Tree) -> Result<(), Problem> {
    if let Some(key) = node.get("ssh_key").filter(|_| text(node, "ssh_key").is_some()) {
        let what =
            format!("the SSH key of `{name}` is embedded in this file, which is not supported");
        return Err(Problem::at(key.location.clone(), what)
            .hint("save the key to a separate file, and set `ssh_key_path` to it"));
    }
    let key = node.get("ssh_key_path").filter(|_| text(node, "ssh_key_path").is_some());
    tree.set_given(
        name,
        [
            ("ansible_host", node.get("address")),
            ("ansible_port", node.get("port")),
            ("ansible_user", node.get("user")),
            ("ansible_ssh_private_key_file", key.or_else(|| top.get("ssh_key_path"))),
        ],
    )
}

/// A text that says something.
fn text<'n>(node: &'n Node, key: &str) -> Option<&'n str> {
    node.get(key).and_then(Node::as_str).filter(|text| !text.is_empty())
}
