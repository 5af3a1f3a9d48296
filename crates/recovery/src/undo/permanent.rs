//! Explains why an operation cannot be undone, and suggests the closest alternative.

use super::history::{Change, Operation};
use super::refused;
use rrecover_base::error::Failure;
use rrecover_decisions::decision::kube::KubeDecision;
use rrecover_decisions::decision::{Action, Decision};
use rrecover_state::distribution::Topic;

/// Returns the refusal that explains why an operation cannot be undone; `None` if it can be undone.
pub(super) fn refusal(operation: &Operation) -> Option<Failure> {
    let (main, label) = (operation.main(), operation.label());
    let reasons = match (main.change, &main.decision) {
        (Change::Nothing, _) => {
            let message = format!("{label} replaced no etcd data, and saved no file to restore");
            let steps = format!("`rrecover runs show {}` lists its steps", operation.id());
            return Some(refused(message).hint(steps));
        }
        (Change::Permanent, Some(decision)) => permanent(decision),
        (Change::Data, Some(decision)) if decision.etcd.by_installer.is_some() => {
            vec![by_distribution(decision)]
        }
        _ => return None,
    };
    let mut failure = refused(format!("{label} cannot be undone"));
    for (reason, nearest) in reasons {
        failure = failure.cause(reason).hint(nearest);
    }
    Some(failure)
}

/// A description of the run's change, and the closest alternative to undoing it.
type Reason = (String, String);

fn by_distribution(decision: &Decision) -> Reason {
    let why = (decision.distribution.strategy().advice)(Topic::NoUndo);
    let why = why.map_or_else(|| "the distribution restored etcd".to_owned(), |why| why.what);
    let nearest = "to roll back to a backup from before the run";
    (why, format!("{nearest}: `rrecover play restore-cluster-state -e etcd_snapshot=FILE`"))
}

fn permanent(decision: &Decision) -> Vec<Reason> {
    let kube = decision.kube.clone().unwrap_or_default();
    let (reason, nearest) = match decision.action {
        Action::Restore => (
            "the run restored the etcd for events, and events expire within an hour",
            "a restore of the main etcd is a separate run: find it with `rrecover runs`",
        ),
        Action::Rebuild => (
            "the run rebuilt hosts from a backup",
            "to use another backup: `rrecover play bootstrap-from-backup -e backup=ID --identity FILE`",
        ),
        Action::ReplaceAuthority | Action::RetireAuthority => (
            "the run changed the CA, and certificates and tokens issued since then depend on the new CA",
            "to change the CA again: `rrecover play replace-ca`",
        ),
        Action::Renew => (
            "the run renewed certificates that the distribution manages",
            "to renew the certificates again: `rrecover play recover-certificates`",
        ),
        _ if !kube.moved.hosts.is_empty() => (
            "the run changed the addresses of hosts",
            "put the old addresses into the inventory, then run `rrecover play change-addresses`",
        ),
        _ if !decision.etcd.readdress.is_empty() => (
            "the run changed the peer URLs of members",
            "put the old addresses into the inventory, then run `rrecover play repair-peer-urls`",
        ),
        _ => return membership(decision, &kube),
    };
    vec![(reason.to_owned(), nearest.to_owned())]
}

/// Returns one reason for each kind of membership change in the run, such as removed members or joined nodes.
fn membership(decision: &Decision, kube: &KubeDecision) -> Vec<Reason> {
    let etcd = &decision.etcd;
    let mut reasons = Vec::new();
    let mut add = |what: &str, names: Vec<&str>, nearest: &str| {
        if !names.is_empty() {
            let nearest = nearest.replace("HOSTS", &names.join(","));
            reasons.push((format!("{what} {}", names.join(", ")), nearest));
        }
    };
    let removed = kube.remove.iter().map(|one| one.node.as_str());
    add(
        "the run deleted these nodes from Kubernetes:",
        removed.chain(kube.forget.iter().map(String::as_str)).collect(),
        "to join a host as a new node, list it in the inventory, then run `rrecover play scale` for a worker or \
         `rrecover play add-control-plane`",
    );
    add(
        "the run removed these members, and etcd never readmits a removed member:",
        etcd.dead.iter().map(|one| one.host.as_deref().unwrap_or(&one.name)).collect(),
        "to join a host as a new member, list it in group `etcd` and run `rrecover play grow-etcd`",
    );
    add(
        "the run added these members to etcd:",
        etcd.joining.iter().map(|one| one.host.as_str()).collect(),
        "to remove members: `rrecover play remove-etcd -e node=HOSTS`",
    );
    add(
        "the run joined these nodes to Kubernetes:",
        kube.joining.iter().map(|one| one.host.as_str()).collect(),
        "to remove nodes: `rrecover play remove-node -e node=HOSTS`",
    );
    add(
        "the run set aside unused etcd data on",
        etcd.retire.iter().map(String::as_str).collect(),
        "to locate the data that was set aside: `rrecover runs clean --check`",
    );
    reasons
}
