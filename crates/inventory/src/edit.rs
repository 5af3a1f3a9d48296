//! Defines the inventory edits, including those that mark hosts as broken.

use indexmap::IndexMap;
use rrecover_base::error::Problem;
use rrecover_playbook::inventory::{Inventory, Step, ToSteps};
use rrecover_state::groups::{BROKEN_CONTROL_PLANE, BROKEN_ETCD, CONTROL_PLANE, ETCD};

/// The groups whose hosts can be marked as broken, each with the group that marks them.
const BROKEN: [(&str, &str); 3] = [
    (ETCD, BROKEN_ETCD),
    (CONTROL_PLANE[0], BROKEN_CONTROL_PLANE[0]),
    (CONTROL_PLANE[1], BROKEN_CONTROL_PLANE[0]),
];

/// What is to be changed.
#[derive(Debug, Clone, PartialEq)]
pub enum Edit {
    /// Copies a host of `etcd` or `kube_control_plane` into `broken_etcd` or
    /// `broken_kube_control_plane`, as Kubespray's documentation says.
    MarkBroken(String),
    /// Takes a host out of both again.
    Unmark(String),
    /// Puts a host into groups; the variables are a new host's, each as `key=value` in INI.
    Add {
        /// The host.
        host: String,
        /// The groups, which are there already.
        groups: Vec<String>,
        /// Its variables.
        variables: Vec<(String, String)>,
    },
    /// Takes a host out of every group.
    Remove(String),
    /// Takes a host out of these groups; its variables stay with it where it stands in others.
    TakeOut {
        /// The host.
        host: String,
        /// The groups that name it.
        groups: Vec<String>,
    },
}

impl Edit {
    /// The host that is changed.
    pub fn host(&self) -> &str {
        match self {
            Self::MarkBroken(host)
            | Self::Unmark(host)
            | Self::Remove(host)
            | Self::Add { host, .. }
            | Self::TakeOut { host, .. } => host,
        }
    }
}

impl ToSteps for Edit {
    fn to_steps(&self, inventory: &Inventory) -> Result<Vec<Step>, Problem> {
        match self {
            Self::MarkBroken(host) => mark(inventory, host),
            Self::Unmark(host) => unmark(inventory, host),
            Self::Add { host, groups, variables } => {
                inventory.steps_to_add(host, groups, variables)
            }
            Self::Remove(host) => inventory.steps_to_remove(host),
            Self::TakeOut { host, groups } => inventory.steps_to_take_out(host, groups),
        }
    }
}

fn mark(inventory: &Inventory, host: &str) -> Result<Vec<Step>, Problem> {
    inventory.known(host)?;
    let of = |group: &str| inventory.group_hosts(group).iter().any(|name| name == host);
    let mut marks: Vec<&str> =
        BROKEN.iter().filter(|(group, _)| of(group)).map(|(_, mark)| *mark).collect();
    marks.dedup();
    if marks.is_empty() {
        let message = format!("`{host}` is neither in `etcd` nor in `kube_control_plane`");
        return Err(
            Problem::new(message).hint("only etcd and control-plane hosts can be marked as broken")
        );
    }
    marks.retain(|mark| !of(mark));
    Ok(marks.into_iter().map(|mark| into(mark, host)).collect())
}

/// Into the group that marks hosts; when it is not there yet, it comes behind the one whose hosts it marks.
fn into(mark: &str, host: &str) -> Step {
    let marked = BROKEN.iter().filter(|(_, name)| *name == mark);
    Step::Into {
        group: mark.to_owned(),
        behind: marked.map(|(group, _)| (*group).to_owned()).collect(),
        host: host.to_owned(),
        variables: IndexMap::new(),
    }
}

fn unmark(inventory: &Inventory, host: &str) -> Result<Vec<Step>, Problem> {
    inventory.known(host)?;
    let (marks, others): (Vec<String>, Vec<String>) = inventory
        .named_in(host, "all")
        .into_iter()
        .partition(|group| BROKEN.iter().any(|(_, mark)| mark == group));
    if others.is_empty() {
        let message = format!("`{host}` is only in groups of broken hosts");
        return Err(Problem::new(message)
            .hint(format!("`rrecover inventory remove {host}` removes the host entirely")));
    }
    let out_of = |group| Step::OutOf { group, host: host.to_owned(), moving: false };
    Ok(marks.into_iter().map(out_of).collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use rrecover_playbook::inventory::Sources;

    /// What becomes of an inventory file of this name.
    fn after(name: &str, text: &str, edit: &Edit) -> String {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join(name);
        std::fs::write(&path, text).unwrap();
        let sources = Sources { inventory: vec![path.display().to_string()], ..Sources::default() };
        match Inventory::load(&sources).unwrap().edit(&sources, edit) {
            Ok(changes) => changes.first().map_or(text, |change| &change.after).to_owned(),
            Err(problems) => problems.to_string(),
        }
    }

    fn mark(host: &str) -> Edit {
        Edit::MarkBroken(host.to_owned())
    }

    fn unmark(host: &str) -> Edit {
        Edit::Unmark(host.to_owned())
    }

    const PLAIN: &str = "\
# Berlin
[all]
node1\tansible_host=10.0.0.1   # the first
node2\tansible_host=10.0.0.2

; control plane
[kube_control_plane]
node1

[etcd]
node1
# node9 is gone
node2
";

    #[test]
    fn marking_adds_a_section_and_unmarking_leaves_the_rest_as_it_was() {
        let marked =
            format!("{PLAIN}\n[broken_etcd]\nnode1\n\n[broken_kube_control_plane]\nnode1\n");
        assert_eq!(after("hosts", PLAIN, &mark("node1")), marked);
        assert_eq!(after("hosts", &marked, &mark("node1")), marked, "once is enough");
        let both = marked.replace("[broken_etcd]\nnode1\n", "[broken_etcd]\nnode1\nnode2\n");
        assert_eq!(after("hosts", &marked, &mark("node2")), both);
        assert_eq!(after("hosts", &both, &unmark("node2")), marked);
        let empty = format!("{PLAIN}\n[broken_etcd]\n\n[broken_kube_control_plane]\n");
        assert_eq!(after("hosts", &marked, &unmark("node1")), empty);
        assert_eq!(after("hosts", &empty, &unmark("node1")), empty);
    }

    /// The shape of Kubespray's sample.
    #[test]
    fn etcd_may_be_a_group_of_groups() {
        let text = "[kube_control_plane]\nn1\n[etcd:children]\nkube_control_plane\n";
        let marked = format!("{text}\n[broken_etcd]\nn1\n\n[broken_kube_control_plane]\nn1\n");
        assert_eq!(after("hosts", text, &mark("n1")), marked);
        let text = "all:\n  children:\n    kube_control_plane: {hosts: {n1: }}\n    etcd:\n      children:\n        kube_control_plane:\n    last:\n";
        let control_plane = "    broken_kube_control_plane:\n      hosts:\n        n1:\n";
        let etcd = "    broken_etcd:\n      hosts:\n        n1:\n";
        let marked = text
            .replace("{n1: }}\n", &format!("{{n1: }}}}\n{control_plane}"))
            .replace("    last:\n", &format!("{etcd}    last:\n"));
        assert_eq!(after("hosts.yml", text, &mark("n1")), marked);
    }

    #[test]
    fn the_old_name_of_the_control_plane_has_the_same_mark() {
        let text = "[kube-master]\nn1\n";
        let marked = format!("{text}\n[broken_kube_control_plane]\nn1\n");
        assert_eq!(after("hosts", text, &mark("n1")), marked);
    }

    #[test]
    fn what_makes_no_sense_is_refused() {
        let text = "[etcd]\nn1\n[kube_node]\nn2\n[broken_etcd]\nn3\n";
        for (edit, expected) in [
            (mark("n9"), "no host named `n9` in the inventory"),
            (unmark("n9"), "no host named `n9` in the inventory"),
            (mark("n2"), "`n2` is neither in `etcd` nor in `kube_control_plane`"),
            (unmark("n3"), "`n3` is only in groups of broken hosts"),
        ] {
            let said = after("hosts", text, &edit);
            assert!(said.contains(expected), "{edit:?}: {said}");
        }
    }
}
