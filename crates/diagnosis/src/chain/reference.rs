//! Determines what a host last ran.
//!
//! For a static pod, the first of these sources counts: the container that works now, the mirror pod, the record of the
//! last healthy probe, and the text of the damaged manifest. For a unit's files, only the record does.

use super::finding::Pod;
use super::pod_state::started;
use super::subject::{Host, Node};
use indexmap::IndexMap;
use rrecover_base::units::local_time;
use rrecover_state::kube::adapt::{EXTENSIONS, is_authority};
use rrecover_state::kube::facts::NodeFacts;
use rrecover_state::kube::last_ran::{Evidence, File, Mirror, PodSpec, RanPod, Record, damaged};
use rrecover_state::status::HostStatus;
use std::fmt;

/// For how many seconds a controller has to run to show that it accepts its manifest.
const PROVEN: i64 = 3;
/// A backup within this many seconds after a record is of the same state.
const SAME_STATE: i64 = 600;

/// Where the knowledge of what last ran comes from. Times are in seconds since 1970.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Origin {
    Container,
    Mirror(i64),
    Record(i64),
    DamagedFile,
}

impl fmt::Display for Origin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Container => f.write_str("its running container"),
            Self::Mirror(_) => f.write_str("its mirror pod"),
            Self::Record(at) => write!(f, "the record of {}", local_time(*at)),
            Self::DamagedFile => f.write_str("its own text"),
        }
    }
}

/// What a static pod last ran.
#[derive(Debug, Clone)]
pub(super) struct LastRan {
    pub(super) spec: PodSpec,
    pub(super) origin: Origin,
    /// Why `spec` may be wrong.
    pub(super) doubt: Option<&'static str>,
}

impl LastRan {
    /// Whether nothing can have worked after this.
    pub(super) fn is_latest(&self) -> bool {
        self.doubt.is_none() && matches!(self.origin, Origin::Container | Origin::Mirror(_))
    }
}

impl<'a> Host<'a> {
    pub(super) fn facts(&self) -> impl Iterator<Item = &'a NodeFacts> + Clone + use<'a> {
        self.status.into_iter().flat_map(HostStatus::facts)
    }

    pub(super) fn evidence(&self) -> Option<&'a Evidence> {
        self.status?.evidence()
    }

    /// Returns a file of the host, unless it is missing or damaged.
    pub(super) fn file(&self, path: &str) -> Option<&'a File> {
        self.facts().find_map(|it| {
            it.inputs.files.get(path).filter(|_| !it.inputs.damaged.contains_key(path))
        })
    }

    /// Returns the versions of the units' installed binaries, by file name.
    pub(super) fn versions(&self) -> IndexMap<String, String> {
        let etcd = self.status.and_then(|it| it.etcd.as_ref()).filter(|it| it.manifest.is_none());
        let etcd = etcd.and_then(|etcd| Some(("etcd".to_owned(), etcd.tools.etcd.clone()?)));
        self.facts().flat_map(|facts| facts.system.versions.clone()).chain(etcd).collect()
    }

    /// Returns the newer of the records in the state directory and in the backup, unless it is outdated.
    pub(super) fn record(&self) -> Option<&'a Record> {
        let saved = self.archive().and_then(|archive| archive.record.as_ref());
        let all = saved.into_iter().chain(self.evidence().and_then(|it| it.record.as_ref()));
        all.max_by_key(|record| record.at)
            .filter(|record| !self.has_outlived(record) && !self.has_later_backup(record))
    }

    /// Whether the host was upgraded, or has got another CA, since a record was made.
    fn has_outlived(&self, record: &Record) -> bool {
        let has_other_ca = record.files.iter().any(|(path, then)| {
            let is_ca =
                is_authority(path) && then.identities.iter().any(|it| it.not_after.is_some());
            is_ca
                && self
                    .file(path)
                    .is_some_and(|now| !now.identities.is_empty() && now.half() != then.half())
        });
        // The container runtime is upgraded on its own, and keeps its configuration.
        let has_other_version = self.versions().iter().any(|(name, now)| {
            let is_runtime = name == "containerd" || self.facts().any(|it| it.is_helper(name));
            !is_runtime && record.versions.get(name).is_some_and(|then| now != then)
        });
        let has_other_image = |node: &Node<'_>, pod: Pod| {
            let now = node.kube.facts.manifests_of(pod.name()).next();
            now.zip(record.pods.get(pod.name()))
                .is_some_and(|(now, then)| now.image != then.spec.image())
        };
        // A single other image that does not run may be a typo.
        let was_upgraded = self.node().is_some_and(|node| {
            let changed: Vec<_> =
                Pod::ALL.into_iter().filter(|pod| has_other_image(&node, *pod)).collect();
            changed.len() > 1 || changed.iter().any(|pod| node.works(*pod))
        });
        has_other_ca || has_other_version || was_upgraded
    }

    /// Whether a backup shows that a lost file was edited after a record was made. A degraded host gets no new record.
    fn has_later_backup(&self, record: &Record) -> bool {
        let is_later = self
            .cluster
            .wanted
            .saved_files
            .as_ref()
            .is_some_and(|it| it.taken_at > record.at + SAME_STATE);
        let Some(archive) = self.archive().filter(|_| is_later) else { return false };
        let mut files =
            record.files.iter().filter(|(path, it)| it.text.is_some() && self.file(path).is_none());
        let mut pods = archive.manifests.iter().filter(|it| self.file(&it.path).is_none());
        files.any(|(path, then)| {
            archive.contents.get(path).is_some_and(|it| it.masked(path).digest != then.digest)
        }) || pods.any(|it| {
            it.spec
                .as_ref()
                .zip(record.pods.get(&it.name))
                .is_some_and(|(it, then)| it.settings() != then.spec.settings())
        })
    }

    /// Returns the version of a binary: as the Node object or the other etcd members have it, or else as recorded.
    pub(super) fn last_version(&self, binary: &str) -> Option<String> {
        let reported = if binary == "etcd" {
            let members = self.cluster.status.hosts.values().filter_map(HostStatus::own);
            members.map(|member| &member.version).max()
        } else {
            let node = self.cluster.name(self.wanted?);
            self.evidence()?.objects.versions.get(&node).and_then(|it| it.get(binary))
        };
        reported.or_else(|| self.record()?.versions.get(binary)).cloned()
    }

    /// Returns the directory that etcd last ran on.
    pub(super) fn last_data_dir(&self) -> Option<String> {
        let of_pod = self.node().and_then(|node| node.last_ran(Pod::Etcd)?.spec.data_dir());
        of_pod.or_else(|| self.record()?.data_dir.clone())
    }
}

impl Node<'_> {
    /// Whether the pod's process does its job. One that is about to exit runs too.
    pub(super) fn works(&self, pod: Pod) -> bool {
        let host = self.host;
        match pod {
            Pod::Etcd => host.status.is_some_and(|status| status.own().is_some()),
            Pod::ApiServer => host.cluster.serves(&host.name),
            _ => started(self, pod).is_some_and(|at| self.kube.facts.system.now - at >= PROVEN),
        }
    }

    /// Returns the path of the pod's manifest: with the extension that it has, or else with kubeadm's.
    pub(super) fn manifest_path(&self, pod: Pod) -> Option<String> {
        let directory = self.kube.facts.pods.static_pod_path.as_ref()?.trim_end_matches('/');
        let paths = EXTENSIONS.map(|extension| format!("{directory}/{}.{extension}", pod.name()));
        let is_known = |path: &&String| self.kube.facts.inputs.changed.contains_key(*path);
        paths.iter().find(is_known).or(paths.first()).cloned()
    }

    /// Returns the text of the file at [`Self::manifest_path`], whether or not it is valid.
    pub(super) fn manifest_text(&self, pod: Pod) -> Option<&str> {
        let path = self.manifest_path(pod)?;
        Some(&self.kube.facts.pods.manifests.iter().find(|it| it.path == path)?.text)
    }

    /// Returns the pod as each valid manifest defines it.
    pub fn specs(&self, pod: Pod) -> impl Iterator<Item = &PodSpec> {
        self.kube.facts.manifests_of(pod.name()).filter_map(|manifest| manifest.spec.as_ref())
    }

    /// Whether the running container, if its runtime has a record of it, may be from this spec.
    pub fn may_run(&self, pod: Pod, spec: &PodSpec) -> bool {
        let facts = &self.kube.facts;
        facts
            .pods
            .containers
            .get(pod.name())
            .is_none_or(|it| spec.explains(it, &facts.pods.resolved))
    }

    /// Returns what the pod last ran; `None` if no source knows.
    pub(super) fn last_ran(&self, pod: Pod) -> Option<LastRan> {
        self.running(pod).or_else(|| {
            let mut stored = self.stored(pod);
            let certain =
                stored.iter().position(|it| it.doubt.is_none()).map(|at| stored.remove(at));
            certain.or_else(|| self.corrected(pod)).or_else(|| stored.into_iter().next())
        })
    }

    /// Returns the manifest of a pod that works, if only one fits its container.
    fn running(&self, pod: Pod) -> Option<LastRan> {
        let facts = &self.kube.facts;
        // Without a kubelet, the container may be from an earlier manifest.
        let is_current = facts.pods.containers.contains_key(pod.name())
            || self.kube.processes.contains_key("kubelet");
        let mut fitting = self.specs(pod).filter(|spec| self.may_run(pod, spec));
        let spec = fitting.next().filter(|_| is_current && self.works(pod))?.clone();
        let is_only = fitting.all(|other| other.settings() == spec.settings());
        is_only.then_some(LastRan { spec, origin: Origin::Container, doubt: None })
    }

    /// Returns the mirror pod and the record, the later one first.
    fn stored(&self, pod: Pod) -> Vec<LastRan> {
        let (host, facts) = (self.host, &self.kube.facts);
        let name = host.wanted.map(|wanted| host.cluster.name(wanted));
        // The kubelet also mirrors a manifest that has never worked.
        let fails =
            |it: &Mirror| !it.was_ready && self.specs(pod).next().is_some() && !self.works(pod);
        let mut mirrors = host.evidence().into_iter().flat_map(|it| &it.objects.mirrors);
        let mirror = mirrors.find(|it| {
            Some(&it.node) == name.as_ref() && it.pod.spec.name() == pod.name() && !fails(it)
        });
        let record = host.record().and_then(|it| Some((it.pods.get(pod.name())?, it.at)));
        // Restored data has old mirror pods, until the kubelet replaces them.
        let mirror =
            mirror.filter(|it| record.is_none_or(|(own, at)| at < it.at || own.uid == it.pod.uid));
        let mirror = mirror.map(|it| {
            // The UID is a hash of the manifest, so such a record has that manifest without the changes of admission.
            if let Some((own, _)) =
                record.filter(|(own, _)| own.uid.is_some() && own.uid == it.pod.uid)
            {
                let spec =
                    own.spec.unmasked([it.pod.spec.clone()]).unwrap_or_else(|| own.spec.clone());
                return (RanPod { spec, uid: own.uid.clone() }, Origin::Mirror(it.at), None);
            }
            let doubts = [
                (it.is_partial, "the mirror pod has fields that rrecover cannot read"),
                (!it.was_ready && record.is_some(), "the mirror pod may never have worked"),
                (
                    facts.evidence.objects.mutates_pods,
                    "a webhook or admission policy may have changed the mirror pod",
                ),
            ];
            (
                it.pod.clone(),
                Origin::Mirror(it.at),
                doubts.into_iter().find_map(|(is, why)| is.then_some(why)),
            )
        });
        // A later mirror pod shows that the record is outdated.
        let record = record
            .filter(|(own, _)| mirror.as_ref().is_none_or(|(later, ..)| later.uid == own.uid));
        let record = record.map(|(ran, at)| (ran.clone(), Origin::Record(at), None));
        let logged =
            facts.pods.logged_pods.get(pod.name()).filter(|_| self.specs(pod).next().is_none());
        let checked = |(ran, origin, doubt): (RanPod, Origin, Option<&'static str>)| {
            // The kubelet deletes the logs of a removed pod, and may still have those of its predecessor.
            let other = logged.filter(|(uid, _)| ran.uid.as_ref().is_some_and(|own| own != uid));
            let is_later = |written| match origin {
                Origin::Mirror(at) | Origin::Record(at) => written >= at,
                Origin::Container | Origin::DamagedFile => false,
            };
            let is_older = other.is_some_and(|(_, written)| is_later(*written))
                || (self.works(pod) && !self.may_run(pod, &ran.spec));
            let later =
                is_older.then_some("the kubelet has run a later manifest, which is unknown");
            LastRan { spec: ran.spec, origin, doubt: later.or(doubt) }
        };
        mirror.into_iter().chain(record).map(checked).collect()
    }

    fn corrected(&self, pod: Pod) -> Option<LastRan> {
        let texts = damaged::corrections(self.manifest_text(pod)?);
        let spec = texts.iter().find_map(|text| PodSpec::parse(text))?;
        let doubt = Some("whether the corrected lines ever ran is unknown");
        Some(LastRan { spec, origin: Origin::DamagedFile, doubt })
    }

    /// Returns a flag of the host's API server, as it is configured or last ran.
    pub(super) fn api_server_flag(&self, flag: &str) -> Option<String> {
        match self.kube.facts.manifests_of(Pod::ApiServer.name()).next() {
            Some(own) => own.flags.get(flag).cloned(),
            None => self.last_ran(Pod::ApiServer)?.spec.summary().flags.swap_remove(flag),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kube_view::KubeView;
    use crate::testing::whole;
    use rrecover_state::kube::last_ran::Identity;

    #[test]
    fn a_servers_record_ends_with_an_upgrade_or_a_new_ca() {
        let state = |version: &str, key: &str| {
            let identity = Identity { key: key.into(), not_after: Some(1), ..Identity::default() };
            let ca = File { identities: vec![identity], ..File::default() };
            let files = IndexMap::from([("/tls/server-ca.crt".to_owned(), ca)]);
            (IndexMap::from([("k3s".to_owned(), version.to_owned())]), files)
        };
        for (version, key, counts) in [("1", "a", true), ("2", "a", false), ("1", "b", false)] {
            let cluster = whole().host("w1", |kube| {
                let (versions, files) = state("1", "a");
                kube.facts.evidence.record = Some(Record { files, versions, ..Record::default() });
                (kube.facts.system.versions, kube.facts.inputs.files) = state(version, key);
            });
            let view = KubeView::new(&cluster.wanted, &cluster.status);
            assert_eq!(Host::new(&view, "w1".into()).record().is_some(), counts, "{version} {key}");
        }
    }
}
