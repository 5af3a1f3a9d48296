//! Finds the state that a process keeps for itself and fails to read: the kubelet's checkpoints and its own
//! certificate, a server's certificates and credentials, and containerd's databases.

use super::clocks;
use super::finding::Fault;
use super::subject::Host;
use super::unit_state::JUST_STARTED;
use rrecover_state::kube::adapt::{file_name, other_half};
use rrecover_state::kube::facts::NodeFacts;
use rrecover_state::kube::own_state::{Kind, RuntimeDatabase, StateFile};
use rrecover_state::repair::RepairAction;
use rrecover_state::status::Unit;

/// The checkpoint of the device plugins. The kubelet starts without it.
const OPTIONAL: &str = "kubelet_internal_checkpoint";
/// Part of the error with which a server refuses files that differ from those in its datastore.
const NEWER: &str = "newer than datastore";
/// How many files the evidence lists.
const MOST_LISTED: usize = 3;

/// Returns the error with which the kubelet or the server exits; empty if it does not.
fn exit_error(facts: &NodeFacts) -> &str {
    let service = facts.server.as_ref().map_or(&facts.kubelet, |it| &it.service);
    // The log of a process that was restarted by hand still has the last exit.
    let is_current = service.restarts > 0 || service.started.is_none();
    service.exit.as_ref().filter(|_| is_current).and_then(|it| it.error.as_deref()).unwrap_or("")
}

/// Returns the state files that keep a failing kubelet or server from working, each with its damage.
pub(super) fn unusable<'a>(host: &Host<'a>) -> Vec<(&'a String, &'static str)> {
    let Some(kube) = host.status.and_then(|it| it.kube()) else { return Vec::new() };
    let (facts, error) = (&*kube.facts, exit_error(&kube.facts));
    let is_early = |path: &String| {
        let file = facts.inputs.state_files.get(path).filter(|it| it.kind == Kind::Cache);
        file.is_some() && clocks::early(host, kube).any(|it| it.path == *path)
    };
    let is_torn = |path: &String| facts.inputs.state_files.get(path).is_some_and(|it| it.is_torn);
    let has_early = facts.inputs.state_files.keys().any(is_early);
    let damage = |path: &String, file: &StateFile| match file.kind {
        _ if file.is_torn => Some("is empty or incomplete"),
        Kind::Checkpoint => error.contains(file_name(path)).then_some("is rejected"),
        Kind::Stored => (error.contains(NEWER) && error.contains(path))
            .then_some("differs from its copy in the datastore"),
        // The kubelet refuses half a key pair.
        Kind::Cache if other_half(path).is_some_and(|it| is_torn(&it)) => {
            Some("belongs to a torn file")
        }
        Kind::Cache if is_early(path) => Some("is not valid yet"),
        // It has a certificate that was issued at the same time.
        Kind::Cache => {
            (has_early && file_name(path).contains(".json")).then_some("may not be valid yet")
        }
    };
    let all =
        facts.inputs.state_files.iter().filter_map(|(path, it)| Some((path, damage(path, it)?)));
    let all: Vec<_> = all.filter(|(path, _)| !host.was_changed(path)).collect();
    if all.iter().all(|(path, _)| path.ends_with(OPTIONAL)) { Vec::new() } else { all }
}

/// Returns the fault of a failing kubelet or server, if its own state is the reason.
pub(super) fn fault(host: &Host<'_>, unit: &str) -> Option<Fault> {
    let all = unusable(host);
    let (first, _) = all.first()?;
    let mut seen: Vec<_> =
        all.iter().take(MOST_LISTED).map(|(path, damage)| format!("{path} {damage}")).collect();
    seen.extend((all.len() > MOST_LISTED).then(|| format!("and {} more", all.len() - MOST_LISTED)));
    let lost = all.iter().find(|(path, _)| !is_rebuilt(host, path));
    let remedy = match lost {
        Some((path, _)) => format!("restore {path} on WHO from a backup"),
        None => format!("move {first} aside on WHO, and restart {unit}, which creates it again"),
    };
    let fault = Fault::new(format!("{unit} on WHO cannot use a file of its own"), remedy);
    Some(Fault { independent: true, file: Some((*first).clone()), ..fault.seen(seen) })
}

/// Whether the file comes back after it was moved aside. A server that cannot read its datastore would create a new CA.
pub(super) fn is_rebuilt(host: &Host<'_>, path: &str) -> bool {
    let Some(facts) = host.status.and_then(|it| it.kube()).map(|it| &it.facts) else {
        return false;
    };
    let has_datastore = facts.server.as_ref().is_some_and(|it| {
        it.has_token && it.damage().or(it.suspicion()).is_none() && it.deleted.is_none()
    }) && host.etcd.is_none_or(|(_, it)| {
        it.etcd().is_some_and(|it| it.has_data() && !it.stored.database_damaged)
    });
    facts.inputs.state_files.get(path).is_some_and(|it| match it.kind {
        Kind::Checkpoint => true,
        // A kubelet that is given a certificate issues none.
        Kind::Cache => !host.sets(&facts.kubelet, "tlscertfile"),
        Kind::Stored => has_datastore,
    })
}

/// Returns why moving a file aside may lose something; `None` if its process creates all that it had again.
pub(super) fn doubt(host: &Host<'_>, path: &str) -> Option<&'static str> {
    let found = host.facts().find_map(|it| Some((it, it.inputs.state_files.get(path)?)));
    let Some((facts, file)) = found.filter(|_| is_rebuilt(host, path)) else {
        return Some("nothing is known to create it again");
    };
    let service = facts.server.as_ref().map_or(&facts.kubelet, |it| &it.service);
    // The managers of CPUs and memory assign nothing unless their policy is `static`.
    let may_assign = match file_name(path).strip_suffix("_manager_state") {
        Some(name @ ("cpu" | "memory")) => {
            host.sets(service, &format!("{name}managerpolicystatic"))
        }
        Some("dra") => true,
        _ => path.ends_with(OPTIONAL),
    };
    match file.kind {
        Kind::Stored if !file.is_torn => Some("it may have been replaced on purpose"),
        Kind::Checkpoint if !file.is_torn && exit_error(facts).contains("configured policy") => {
            Some("the kubelet then starts with a policy that it has not run")
        }
        Kind::Checkpoint if may_assign && facts.cri.has_containers => Some(
            "the kubelet may then give the CPUs, memory or devices of running containers to others",
        ),
        _ => None,
    }
}

/// What the kubelet's error about a sandbox says if containerd's databases are the cause.
const DATABASE_WORDS: [&str; 3] = ["snapshot", "database", "bucket"];

/// Returns containerd's damaged database, unless this run has moved it aside.
pub(super) fn runtime_database<'a>(host: &Host<'a>) -> Option<&'a RuntimeDatabase> {
    let kube = host.status?.kube()?;
    let (facts, mut repaired) = (&*kube.facts, host.cluster.wanted.progress.repaired.iter());
    let was_cleared = repaired
        .any(|it| it.host == host.name && matches!(it.fix, RepairAction::ClearRuntime { .. }));
    let is_about_it = |error: &String| {
        error.contains("CreatePodSandbox") && DATABASE_WORDS.iter().any(|it| error.contains(it))
    };
    // A running containerd that cannot read one image still starts the other pods.
    let fails = facts.server.is_some()
        || kube
            .runtime
            .as_ref()
            .is_some_and(|(_, it)| matches!(it, Unit::Activating | Unit::Failed))
        || facts.runtime.started.is_none_or(|at| facts.system.now - at < JUST_STARTED)
        || facts.cri.error.is_some()
        || facts.pods.kubelet_errors.iter().any(is_about_it)
        || host.node().is_some_and(|node| super::containers::unstarted(&node).next().is_some());
    // The log of a stopped server may be old, so it is started first.
    let is_stopped = facts.server.as_ref().is_some_and(|it| it.state == Unit::Inactive);
    facts.cri.runtime_database.as_ref().filter(|_| fails && !was_cleared && !is_stopped)
}

/// Returns the fault of a containerd that fails to read its database.
pub(super) fn of_runtime(host: &Host<'_>) -> Option<Fault> {
    let RuntimeDatabase { path, root, error, .. } = runtime_database(host)?;
    let remedy = format!(
        "stop containerd and its containers on WHO, move the contents of {root} aside, and pull or import the images again"
    );
    let fault = if error.contains("no such file") {
        Fault::new("containerd's layers on WHO are gone", remedy)
            .seen([format!("the layers that {path} lists are gone: {error}")])
    } else {
        Fault::new("containerd's database on WHO is damaged", remedy)
            .seen([format!("containerd cannot read {path}: {error}")])
    };
    Some(Fault { independent: true, file: Some(path.clone()), ..fault })
}
