//! Checks for problems that would block an upgrade of etcd or Kubernetes.

use super::draft::{DecisionBuilder, RefusalBuilder};
use super::{advice, drift};
use crate::decision::Action;
use rrecover_diagnosis::chain::judge;
use rrecover_diagnosis::etcd_view::{EtcdNode, EtcdView, names};
use rrecover_diagnosis::kube_view::KubeView;
use rrecover_diagnosis::remedy::Remedy;
use rrecover_state::kube::status::NodeView;
use rrecover_state::version::Version;
use rrecover_state::warning::Warning;
use rrecover_state::words::listed;

const DAY: i64 = 86_400;

/// Checks that the cluster is ready for an upgrade, and changes nothing. Refuses with a list of any problems.
pub(super) fn decide(view: &EtcdView<'_>) -> Result<DecisionBuilder, RefusalBuilder> {
    let mut ways = advice::ways_out(view);
    // An upgrade loses no host.
    ways.retain(|way| !way.what.ends_with(&Warning::SINGLE_CA_KEY.label()));
    ways.extend(learners(view));
    ways.extend(drift::versions(view).filter(|way| !ways.contains(way)));
    let kubernetes = judge(view.wanted, view.status).map(|judged| judged.next);
    ways.extend(kubernetes.filter(|next| !next.is_empty()).map(Remedy::from));
    ways.extend(kubernetes_versions(view).into_iter().map(Remedy::from));
    ways.extend(backup(view));
    if !ways.is_empty() {
        let reason = "the cluster isn't ready for an upgrade";
        return Err(RefusalBuilder::new("I-05", reason).ways(ways));
    }
    let mut draft = DecisionBuilder::new(Action::Nothing);
    if view.status.backup.is_none() {
        draft.warn(
            "no backup was checked: `RRECOVER_BACKUP_STORE` and `RRECOVER_BACKUP_CLUSTER` must be set to find backups",
        );
    }
    if view.status.backup.is_some() && !view.distribution.has_sandbox() {
        draft.warn("the backup cannot be rehearsed here; test it with `rrecover backup verify --identity FILE`");
    }
    let from = if view.status.backup.is_some() {
        "-e backup=ID --identity FILE"
    } else {
        "-e etcd_snapshot=FILE"
    };
    draft.afterwards.push(format!(
        "the cluster is ready for an upgrade; take a backup right before you upgrade: to roll back, install \
         the old version, then run `rrecover play restore-cluster-state {from}`"
    ));
    Ok(draft)
}

/// Reports learners: they have no vote, and etcd 3.6 doesn't start with more than one.
fn learners(view: &EtcdView<'_>) -> Option<Remedy> {
    let is_learner = |node: &&EtcdNode<'_>| node.member.as_ref().is_some_and(|one| one.learner);
    let learners: Vec<&EtcdNode<'_>> = view.members().filter(is_learner).collect();
    let what = format!("let {} finish joining: learners must be promoted", names(&learners));
    (!learners.is_empty()).then(|| Remedy::from(what).by("rrecover play recover-control-plane"))
}

/// Checks the version skew. All control planes must reach one minor version before the next upgrade, and a kubelet must
/// be neither newer than its API server nor too many minor versions older.
fn kubernetes_versions(view: &EtcdView<'_>) -> Vec<String> {
    let kubes = || view.status.hosts.iter().filter_map(|(host, seen)| Some((host, seen.kube()?)));
    let servers: Vec<(&String, Version)> = kubes()
        .filter_map(|(host, kube)| Some((host, Version::parse(&kube.api_server_version)?)))
        .collect();
    let Some(newest) = servers.iter().map(|(_, version)| *version).max() else {
        return Vec::new();
    };
    let oldest = servers.iter().map(|(_, version)| *version).min().unwrap_or(newest);
    let behind = servers.iter().filter(|(_, version)| !version.same_minor(newest));
    let behind: Vec<String> = behind.map(|(host, _)| (*host).clone()).collect();
    let next = newest.minor + 1;
    let oldest_kubelet = next - if next >= 28 { 3 } else { 2 };
    let nodes = kubes().find_map(|(_, kube)| kube.api.as_ref()?.as_ref().ok()?.nodes.as_deref());
    let kubelets = |is_so: &dyn Fn(u32) -> bool| -> Vec<String> {
        let nodes = nodes.unwrap_or_default().iter();
        let version = |node: &NodeView| Version::parse(&node.kubelet_version);
        let found = nodes.filter(|node| version(node).is_some_and(|version| is_so(version.minor)));
        found.map(|node| format!("{} ({})", node.name, node.kubelet_version)).collect()
    };
    let (old, new) =
        (kubelets(&|minor| minor < oldest_kubelet), kubelets(&|minor| minor > oldest.minor));
    let list = |names: &[String]| listed(names, "and");
    let ways = [
        (
            &behind,
            format!("upgrade the API server on {} to {newest}, the newest in use", list(&behind)),
        ),
        (
            &old,
            format!(
                "upgrade the kubelet on {}: Kubernetes 1.{next} supports no kubelet older than 1.{oldest_kubelet}",
                list(&old)
            ),
        ),
        (
            &new,
            format!(
                "upgrade the API servers first: the kubelet on {} is newer than an API server",
                list(&new)
            ),
        ),
    ];
    ways.into_iter().filter(|(names, _)| !names.is_empty()).map(|(_, way)| way).collect()
}

/// Checks that the upgrade could be rolled back: the newest backup must be under a day old, and pass `backup rehearse`
/// where that can run.
fn backup(view: &EtcdView<'_>) -> Option<Remedy> {
    let now = KubeView::new(view.wanted, view.status).now();
    let why = match view.status.backup.as_ref()? {
        Err(reason) => reason.clone(),
        Ok(backup) if now - backup.taken_at > DAY => {
            format!("the newest backup is {} hours old", (now - backup.taken_at) / 3600)
        }
        Ok(backup) if backup.rehearsed || !view.distribution.has_sandbox() => return None,
        Ok(backup) => {
            let way = "verify with `backup rehearse` that the backup can restore the cluster";
            return Some(format!("{way}: backup {} was never rehearsed", backup.id).into());
        }
    };
    Some(format!("take a backup with `backup create`: {why}").into())
}
