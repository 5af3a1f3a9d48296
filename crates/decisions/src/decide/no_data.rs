//! Advises restoring from a known snapshot or backup when no member has data, unless a disk is only not mounted.

use super::draft::RefusalBuilder;
use rrecover_base::units::local_time;
use rrecover_diagnosis::chain::unmounted;
use rrecover_diagnosis::etcd_view::{EtcdView, may_salvage};
use rrecover_diagnosis::quorum_options::{has_unread_copy, survivors};
use rrecover_diagnosis::remedy::Remedy;
use rrecover_state::status::DataCopy;
use rrecover_state::words::shell_word;

const INSTALL: &str = "install ";

/// Whether a copy is a snapshot on this machine, or one that a server has taken of its own etcd.
fn is_offered(view: &EtcdView<'_>, copy: &DataCopy) -> bool {
    copy.kind == "snapshot" && (copy.host.is_none() || view.embedded())
}

pub(super) fn newest_snapshot<'a>(view: &EtcdView<'a>) -> Option<&'a DataCopy> {
    view.status.all_copies().into_iter().find(|copy| is_offered(view, copy))
}

/// Returns the remediation that restores a snapshot, naming the newest if there is one.
pub(super) fn snapshot(view: &EtcdView<'_>) -> Remedy {
    let file =
        newest_snapshot(view).map_or("FILE".to_owned(), |DataCopy { host, path, .. }| {
            shell_word(&host.as_ref().map_or(path.clone(), |host| format!("{host}:{path}")))
        });
    let way = Remedy::default().by(format!("-e etcd_snapshot={file}"));
    way.losing("everything written after that snapshot")
}

/// Returns the remediation for hosts that lack the tools to restore a snapshot.
pub(super) fn install(what: &str) -> Remedy {
    Remedy::from(format!("{INSTALL}{what} restore a snapshot there"))
        .losing("everything written after that snapshot")
}

/// Returns the remediation that restores the newest copy that `kubeadm upgrade` left on a host, if there is one.
fn of_kubeadm(view: &EtcdView<'_>) -> Option<Remedy> {
    let is_usable =
        |copy: &&DataCopy| copy.path.contains("/kubeadm-backup-etcd") && copy.revision.is_some();
    let copy = view.status.all_copies().into_iter().find(is_usable)?;
    let (path, host) = (&copy.path, copy.host.as_ref()?);
    let file = "kubeadm-etcd.db";
    let arguments = shell_word(&format!("src={path}/member/snap/db dest={file} flat=true"));
    let fetch = format!("rrecover exec -b {host} -m fetch -- {arguments}");
    let way = Remedy::from(format!("fetch kubeadm's copy with `{fetch}`, then restore it"))
        .by(format!("-e etcd_snapshot={file} -e etcd_snapshot_without_digest=true"));
    Some(way.losing("everything written since kubeadm made that copy"))
}

/// Returns the remediation that rebuilds the cluster from a backup, which works on empty hosts.
pub(super) fn backup(view: &EtcdView<'_>) -> Remedy {
    let status = view.status;
    let what = match (status.stored, &status.key_file) {
        (Some(_), Some(_)) => "",
        (Some(_), None) => "with the key file from `backup init`",
        (None, _) => "if you have a backup, with the key file from `backup init`",
    };
    let after =
        status.stored.map_or("its newest moment".to_owned(), |moment| local_time(moment.at));
    let command = format!("rrecover play bootstrap-from-backup {}", status.newest_stored());
    Remedy::from(what).by(command).losing(format!("everything written after {after}"))
}

/// Adds the remediations that restore a snapshot or a backup to `ways`. The newest data is offered first.
pub(super) fn advise(view: &EtcdView<'_>, ways: &mut Vec<Remedy>) {
    let copies = view.status.all_copies();
    let newest = copies
        .iter()
        .find(|copy| copy.kind == "directory" || copy.host.is_none() || is_offered(view, copy));
    let newest = newest.map_or("", |copy| copy.kind.as_str());
    let is_here = copies.iter().any(|copy| is_offered(view, copy));
    let from_store = backup(view);
    ways.retain(|way| *way != from_store);
    for node in view.nodes.iter().filter(|node| node.has_read_only_data()) {
        let what = format!(
            "check the disk of {} for errors, and remount it read-write: etcd's data is still on it",
            node.label()
        );
        ways.insert(0, what.into());
    }
    // Lossless remediations stay first. Installing tools for a host's data is not one if the store is newer.
    let is_stored = ["backup", "changes"].contains(&newest);
    let is_restore =
        |way: &Remedy| !way.loses.is_empty() || (is_stored && way.what.starts_with(INSTALL));
    // A salvage has ordered itself among the newest copies.
    let has_salvage = view.nodes.iter().any(|node| may_salvage(node).is_some());
    let restores = ways.iter().position(is_restore).filter(|_| !has_salvage).unwrap_or(ways.len());
    // A backup includes the tools.
    let lacks_tools = ways.get(restores).is_none_or(|way| way.what.starts_with(INSTALL));
    let mut add = |way: Remedy, first: bool| {
        if ways.iter().all(|known| known.command != way.command) {
            ways.insert(if first { restores } else { ways.len() }, way);
        }
    };
    if let Some(way) = of_kubeadm(view) {
        add(way, newest == "directory");
    }
    let is_unread = survivors(view).into_iter().any(has_unread_copy);
    if is_here || is_unread {
        add(snapshot(view), is_unread || (newest == "snapshot" && !lacks_tools));
    }
    add(from_store, is_stored || lacks_tools);
}

/// Refuses a restore while a host without data has a disk that is not mounted: the newest data may be on it.
pub(super) fn all_mounted(view: &EtcdView<'_>) -> Result<(), RefusalBuilder> {
    let mut empty = view
        .status
        .hosts
        .iter()
        .filter(|(_, it)| it.etcd.as_ref().is_some_and(|it| !it.has_data()));
    let found = empty.find_map(|(name, host)| Some((name, unmounted(view.wanted, name, host)?)));
    found.map_or(Ok(()), |(name, (seen, remedy))| {
        Err(RefusalBuilder::new(
            "I-02",
            format!("a disk of {name} is not mounted, and may have the data"),
        )
        .seen([seen])
        .remedy(remedy))
    })
}
