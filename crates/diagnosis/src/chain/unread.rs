//! Finds what a restart would load: the differences between the disk and what a running process has read.

use super::finding::{Link, Pod};
use super::links::{Broken, Chain};
use super::messages::summaries;
use super::pod_state::started;
use super::services::is_absent;
use super::subject::{Host, Node};
use super::unit_state::JUST_STARTED;
use super::{reloaded, stale};
use crate::etcd_view::EtcdView;
use crate::kube_view::KubeView;
use indexmap::IndexSet;
use rrecover_state::kube::adapt::{file_name, is_pem};
use rrecover_state::kube::facts::NodeFacts;
use rrecover_state::kube::manifest::PodManifest;
use rrecover_state::kube::service::Service;
use rrecover_state::kube::status::ROUNDED;
use rrecover_state::paths::Deployment;
use rrecover_state::status::{HostStatus, Unit};

/// The kernel's list of swap devices. The kubelet reads it only when it starts.
const SWAPS: &str = "/proc/swaps";

/// A file that a working process has not read as it is now.
pub struct Unread {
    pub host: String,
    pub is_control_plane: bool,
    pub process: String,
    pub path: String,
    /// Whether it is a kubeconfig, or a certificate or its key.
    pub is_credential: bool,
}

/// Returns what each server, kubelet and static pod would load at a restart.
pub fn unread_files(etcd: &EtcdView<'_>) -> Vec<Unread> {
    let cluster = KubeView::new(etcd.wanted, etcd.status);
    let mut all = Vec::new();
    for (name, host) in &Host::all(&cluster, etcd) {
        let server = host.status.and_then(HostStatus::server);
        let mut add = |process: &str, paths: IndexSet<String>| {
            all.extend(paths.into_iter().map(|path| Unread {
                host: name.clone(),
                is_control_plane: server.is_some()
                    || host.wanted.is_some_and(|it| it.control_plane),
                process: process.to_owned(),
                is_credential: (is_pem(&path) && !file_name(&path).starts_with("sa."))
                    || host.file(&path).is_some_and(|it| it.server.is_some()),
                path,
            }));
        };
        if let Some(server) = server {
            add(&server.unit, host.unread_by(&server.unit));
        }
        if let Some(node) = host.node() {
            add("kubelet", host.unread_by("kubelet"));
            for pod in Pod::ALL {
                add(pod.name(), node.unread_by(pod));
            }
        }
    }
    all
}

/// Describes the faults that would keep the kubelet from stopping or starting a member that works as a static pod.
pub fn unstartable_members(etcd: &EtcdView<'_>) -> Vec<String> {
    let cluster = KubeView::new(etcd.wanted, etcd.status);
    let hosts = Host::all(&cluster, etcd);
    let is_pod = |host: &&Host<'_>| {
        host.etcd.is_some_and(|(_, member)| member.is_run(Deployment::Kubeadm) && member.healthy())
    };
    let broken = hosts.values().filter(is_pod).flat_map(|host| Chain::of_one(host).broken);
    let blocks = |it: &Broken| {
        matches!(it.link, Link::Runtime | Link::Kubelet | Link::Manifest(Pod::Etcd))
            && !it.fault.repaired_by_start
    };
    let describe = |it: Broken| {
        format!("{}: {}", summaries([&it], &cluster).concat(), it.fault.evidence.join("; "))
    };
    broken.filter(blocks).map(describe).collect()
}

impl<'a> Host<'a> {
    /// Returns the facts of a unit whose process has survived its start.
    pub(super) fn running(&self, unit: &str) -> Option<(&'a NodeFacts, &'a Service)> {
        let status = self.status?;
        let of_node = status.kube().into_iter().flat_map(|kube| {
            let facts = &*kube.facts;
            let runtime = kube
                .runtime
                .iter()
                .map(move |(name, state)| (&**name, *state, facts, &facts.runtime));
            let server =
                facts.server.iter().map(move |it| (&*it.unit, it.state, facts, &it.service));
            runtime.chain(server).chain([("kubelet", kube.kubelet, facts, &facts.kubelet)])
        });
        let of_etcd = status.etcd.iter().filter_map(|etcd| {
            Some((&*etcd.layout.as_ref()?.unit, etcd.unit, &*etcd.facts, &etcd.facts.etcd))
        });
        let (_, state, facts, service) = of_node.chain(of_etcd).find(|it| it.0 == unit)?;
        let may_exit = service.exit.is_some()
            && service.started.is_none_or(|at| facts.system.now - at < JUST_STARTED);
        (state == Unit::Active && !may_exit).then_some((facts, service))
    }

    /// Returns the files of a running unit that its process has not read as they are now.
    pub(super) fn unread_by(&self, unit: &str) -> IndexSet<String> {
        let Some((facts, service)) = self.running(unit) else { return IndexSet::new() };
        let is_unread = |path: &&String| match facts.inputs.damaged.get(*path) {
            Some(_) if service.needs.contains(path) => true,
            Some(damage) if is_absent(damage) && self.recorded(path) => true,
            // The kubelet rotates its certificates, and uses them at once.
            _ if path.ends_with("-current.pem") => false,
            _ => service.started.is_some_and(|at| self.has_changed(facts, path, at)),
        };
        let mut unread: IndexSet<String> =
            service.needs.iter().chain(&service.reads).filter(is_unread).cloned().collect();
        unread.extend(service.unloaded.iter().cloned());
        if unit == "kubelet"
            && facts.system.has_swap
            && !self.sets(&facts.kubelet, "failswaponfalse")
        {
            unread.insert(SWAPS.to_owned());
        }
        unread
    }

    /// Whether one of a unit's files has a setting, as a key or as a flag. `setting` is its name and value, in lower-case
    /// letters only.
    pub(super) fn sets(&self, service: &Service, setting: &str) -> bool {
        let files = service.needs.iter().chain(&service.reads);
        files.filter_map(|path| self.file(path)?.text.as_ref()).any(|text| {
            let lines = text.lines().filter(|line| !line.trim_start().starts_with('#'));
            let letters: String =
                lines.collect::<String>().to_lowercase().matches(char::is_alphabetic).collect();
            letters.contains(setting)
        })
    }

    fn recorded(&self, path: &str) -> bool {
        self.record().is_some_and(|it| it.files.contains_key(path))
    }

    /// Whether a file was changed after a process `started`, in seconds since 1970, unless the record shows that it had
    /// the same content then.
    fn has_changed(&self, facts: &NodeFacts, path: &str, started: i64) -> bool {
        let then =
            self.record().filter(|it| it.at + ROUNDED >= started).and_then(|it| it.files.get(path));
        let is_same = then.zip(self.file(path)).is_some_and(|(then, now)| {
            then.written <= started + ROUNDED && then.digest == now.masked(path).digest
        });
        !is_same && facts.inputs.changed.get(path).is_some_and(|at| *at > started + ROUNDED)
    }
}

impl Node<'_> {
    /// Returns the files of a working pod that its process may not have read as they are now.
    pub(super) fn unread_by(&self, pod: Pod) -> IndexSet<String> {
        let facts = &self.kube.facts;
        let Some(at) = started(self, pod).filter(|_| self.works(pod)) else {
            return IndexSet::new();
        };
        let inputs = facts.manifests_of(pod.name()).flat_map(PodManifest::inputs_on_host);
        let in_use = if pod == Pod::Etcd { reloaded::by_etcd(self, at) } else { Vec::new() };
        let changed = inputs.filter(|path| {
            facts.inputs.damaged.contains_key(path)
                || (!in_use.contains(path) && self.host.has_changed(facts, path, at))
        });
        changed.chain(stale::token_keys(self).filter(|_| pod == Pod::ApiServer)).collect()
    }
}
