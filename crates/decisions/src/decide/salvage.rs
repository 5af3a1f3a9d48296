//! Decides whether a restore takes its data from the salvage of a damaged datastore. An exact salvage needs only `--yes`,
//! and one with holes needs a name.

use super::draft::{DecisionBuilder, RefusalBuilder};
use super::no_data;
use crate::decision::SalvagePlan;
use rrecover_diagnosis::chain::confirming;
use rrecover_diagnosis::etcd_view::{EtcdNode, EtcdView, best_salvage, may_salvage, seen};
use rrecover_diagnosis::quorum_options::{fenced, has_unread_copy, is_survivor, survivors};
use rrecover_diagnosis::remedy::Remedy;
use rrecover_state::distribution::Distribution;
use rrecover_state::goal::Goal;
use rrecover_state::replica::Replica;
use rrecover_state::status::{Holes, Salvage, Salvaged};
use rrecover_state::words::{PLAY, listed};

/// The name with which the operator confirms a salvage with holes.
const HOLES: &str = "holes";

/// A host, and the database that was built from its files.
pub(super) type Source<'a> = (&'a str, &'a Salvaged);

/// Returns the salvage that loses less than any member's data. Refuses if it needs a name, or if the only data left has
/// not been examined.
pub(super) fn choose<'a>(view: &EtcdView<'a>) -> Result<Option<Source<'a>>, RefusalBuilder> {
    if view.wanted.goal != Goal::Recover || view.wanted.snapshot.is_some() || view.operated() {
        return Ok(None);
    }
    let (others, is_named) = (survivors(view), view.wanted.consent.restore_from.is_some());
    let Some((host, found)) = best_salvage(view) else {
        let unexamined: Vec<_> =
            view.nodes.iter().filter(|node| may_salvage(node).is_some()).collect();
        if unexamined.is_empty() || !others.is_empty() || is_named {
            return Ok(None);
        }
        let way = Remedy::from("examine it, which changes nothing")
            .by("rrecover plan recover-control-plane");
        let refusal =
            RefusalBuilder::new("P13", "the only etcd data is damaged, and has not been examined");
        return Err(refusal.seen(seen(&unexamined)).remedy(way));
    };
    let replica = |name: &str| Replica::all(view.status).find(|one| one.host == name);
    let is_behind = |node: &&EtcdNode<'_>| {
        let both = node.host.and_then(replica).zip(replica(host));
        !is_survivor(node) || both.is_some_and(|(other, own)| other.is_behind(own))
    };
    let loses_least = match found.holes {
        None => others.iter().all(is_behind),
        // A readable database whose log has lost its end is restored as it is, unless holes are asked for.
        Some(_) => {
            others.iter().all(|it| has_unread_copy(it))
                || (is_confirmed(view) && !others.iter().any(|it| is_survivor(it)))
        }
    };
    if !loses_least && !is_named {
        return Ok(None);
    }
    must_be_confirmed(view, host, found).map(|()| Some((host, found)))
}

/// Returns the salvage of a server's damaged SQLite database.
pub(super) fn of_server<'a>(view: &EtcdView<'a>) -> Option<Source<'a>> {
    let (host, _) = view.status.other_datastore()?;
    Some((host, examination(view, host)?.found.as_ref()?))
}

fn examination<'a>(view: &EtcdView<'a>, host: &str) -> Option<&'a Salvage> {
    view.status.hosts.get(host)?.etcd.as_ref()?.damaged()
}

fn is_confirmed(view: &EtcdView<'_>) -> bool {
    view.wanted.consent.confirmed_repairs.iter().any(|name| name == HOLES)
}

/// Refuses a salvage with holes that the operator has not named, or whose controllers could not all be stopped.
pub(super) fn must_be_confirmed(
    view: &EtcdView<'_>,
    host: &str,
    found: &Salvaged,
) -> Result<(), RefusalBuilder> {
    if found.holes.is_none() {
        return Ok(());
    }
    let lines = examination(view, host).map_or_default(Salvage::lines);
    let refuse = |reason: String| {
        RefusalBuilder::new("P13", reason).seen(lines.iter().map(|it| format!("{host}: {it}")))
    };
    let is_supported = view.distribution == Distribution::default()
        || view.distribution.conventions().is_salvageable;
    if !is_supported {
        let title = view.distribution.conventions().title;
        let refusal = refuse(format!(
            "the salvage has holes, and rrecover cannot stop the controllers of {title}"
        ));
        return Err(refusal.remedy(no_data::snapshot(view)).remedy(no_data::backup(view)));
    }
    if !is_confirmed(view) {
        return Err(refuse("a salvage with holes has to be confirmed by name".to_owned())
            .ways(ways(view, (host, found))));
    }
    let is_off = |name: &str| {
        view.wanted.consent.fenced.iter().any(|it| it == name)
            || view.wanted.nodes.iter().any(|it| it.host == name && it.declared_broken)
            || view
                .nodes
                .iter()
                .any(|it| it.host == Some(name) && (it.declared() || fenced(view, it)))
    };
    let unseen: Vec<String> =
        control_planes(view).filter(|it| !is_probed(view, it) && !is_off(it)).cloned().collect();
    if unseen.is_empty() {
        return Ok(());
    }
    let list = listed(&unseen, "and");
    let fence = Remedy::from("only if it stays powered off")
        .by(format!("-e rr_fence_confirmed={}", unseen.join(",")));
    Err(refuse(format!(
        "the controllers on {list} cannot be stopped, and would act on incomplete data"
    ))
    .remedy(format!("bring {list} back online"))
    .remedy(fence))
}

/// Returns the hosts that may run a controller manager.
pub(super) fn control_planes<'a>(
    view: &EtcdView<'a>,
) -> impl Iterator<Item = &'a String> + use<'a> {
    let nodes = view.wanted.nodes.iter().filter(|node| node.control_plane);
    nodes.chain(&view.wanted.servers).map(|node| &node.host)
}

pub(super) fn is_probed(view: &EtcdView<'_>, host: &str) -> bool {
    view.status.hosts.get(host).is_some_and(|it| it.kube().is_some())
}

/// Returns the salvage as a remediation. With holes, the backup store or a snapshot comes first if it lacks fewer writes
/// than the salvage has objects in doubt, or if that is not known.
pub(super) fn ways(view: &EtcdView<'_>, (host, found): Source<'_>) -> Vec<Remedy> {
    // The revision of a backup of SQLite is not known.
    let of_sqlite = (!view.has_etcd() && view.status.key_file.is_some()).then_some(found.revision);
    let stored = view.status.stored.map(|it| it.revision).or(of_sqlite).map(|revision| {
        let command = format!("{PLAY} {}", view.status.newest_stored());
        (revision, Remedy { command, ..no_data::backup(view) })
    });
    let Some(holes) = &found.holes else {
        let newer = stored.filter(|(revision, _)| *revision > found.revision);
        return vec![newer.map_or(Remedy::default().by(PLAY), |(_, way)| way)];
    };
    let names = view.wanted.consent.confirmed_repairs.iter().map(String::as_str).chain([HOLES]);
    let command = format!("{PLAY} {}", confirming(names).unwrap_or_default());
    let salvage = Remedy::from("read the report, then salvage what is readable").by(command);
    let snapshot = no_data::newest_snapshot(view)
        .map(|it| (it.revision.unwrap_or(found.revision), no_data::snapshot(view)));
    let lacks = |(revision, way)| (u64::try_from(found.revision - revision).unwrap_or(0), way);
    let mut ways: Vec<_> = stored.into_iter().chain(snapshot).map(lacks).collect();
    ways.push((holes.doubtful, salvage.losing(loss(view, host, found))));
    ways.sort_by_key(|(writes, _)| *writes);
    ways.into_iter().map(|(_, way)| way).collect()
}

/// Describes the writes that a salvage may lose; empty if none.
pub(super) fn loss(view: &EtcdView<'_>, host: &str, found: &Salvaged) -> String {
    let etcd = view.status.hosts.get(host).and_then(|it| it.etcd.as_ref());
    let voters = view.quorum.voters.max(view.wanted.hosts.len());
    match &found.holes {
        Some(_) => Holes::LOSS.to_owned(),
        None if etcd
            .is_some_and(|etcd| Replica { host, etcd }.salvages_all(view.status, voters)) =>
        {
            String::new()
        }
        None => format!("writes after revision {} of {host}, if any", found.revision),
    }
}

/// Adds the salvage to the plan that restores it.
pub(super) fn complete(
    view: &EtcdView<'_>,
    (host, found): Source<'_>,
    draft: &mut DecisionBuilder,
) {
    let lines = examination(view, host).map_or_default(Salvage::lines);
    draft.confirm.push(format!("salvage the data on {host}: {}", lines.join("; ")));
    let mut hold = Vec::new();
    if found.holes.is_some() {
        hold.extend(control_planes(view).filter(|it| is_probed(view, it)).cloned());
        draft.confirm.push(
            "let the kubelets stop the pods whose objects are missing, and delete their `emptyDir` volumes".to_owned(),
        );
        draft.confirm.push(if hold.is_empty() {
            "continue although Kubernetes has not read the objects, as the inventory has no control plane: keep \
             every controller manager stopped until you have read the report"
                .to_owned()
        } else {
            format!("stop the controllers on {} until you confirm the report", listed(&hold, "and"))
        });
    }
    let server =
        view.status.hosts.get(host).and_then(|it| it.server()).filter(|_| !view.has_etcd());
    let (host, salvaged, server) =
        (host.to_owned(), found.clone(), server.map(|it| it.unit.clone()));
    draft.etcd.salvage = Some(Box::new(SalvagePlan { host, salvaged, server, hold }));
}
