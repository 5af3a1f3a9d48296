//! Gives a recorded fault of the sweep a past. Recordings have no file contents, so those are stand-ins.

use super::super::sweep_tests::recorded;
use rrecover_base::etcd_data::SnapshotFile;
use rrecover_decisions::decide;
use rrecover_decisions::decision::Refusal;
use rrecover_diagnosis::chain::records;
use rrecover_formats::kube_object::encryption_key;
use rrecover_probe::manifest;
use rrecover_state::goal::Goal;
use rrecover_state::kube::facts::NodeFacts;
use rrecover_state::kube::last_ran::{
    Container, DataDirectory, File, Identity, Mirror, PodSpec, RanPod,
};
use rrecover_state::kube::manifest::PodManifest;
use rrecover_state::kube::saved::{HostArchive, SavedFiles};
use rrecover_state::kube::service::Exit;
use rrecover_state::kube::status::KubeHost;
use rrecover_state::repair::HostRepair;
use rrecover_state::status::{ClusterStatus, DataTime};
use rrecover_state::wanted::{Consent, WantedCluster};
use serde_json::json;
use std::sync::Arc;

pub(super) const MANIFESTS: &str = "/etc/kubernetes/manifests";

/// One control plane, `node1`, and a worker.
#[derive(Clone)]
pub(in crate::cli::diagnose) struct Scene {
    pub(in crate::cli::diagnose) wanted: WantedCluster,
    pub(in crate::cli::diagnose) status: ClusterStatus,
}

fn text_of(pod: &PodManifest) -> String {
    let flags = pod.flags.iter().map(|(name, value)| format!("--{name}={value}"));
    let mounts: Vec<_> = pod.mounts.keys().map(|it| json!({"name": it, "mountPath": it})).collect();
    let volumes: Vec<_> = pod
        .mounts
        .iter()
        .map(|(it, path)| json!({"name": it, "hostPath": {"path": path}}))
        .collect();
    let container =
        json!({"command": flags.collect::<Vec<_>>(), "image": pod.image, "volumeMounts": mounts});
    let pod = json!({"kind": "Pod", "metadata": {"name": pod.name}, "spec": {"containers": [container], "volumes": volumes}});
    rrecover_base::yaml::write(
        &pod,
        &rrecover_base::yaml::Layout { flow: Some(false), ..Default::default() },
    )
}

/// Returns a pod's manifest without a fault.
pub(super) fn healthy(pod: &str) -> String {
    text_of(Scene::of("nothing").facts().manifests_of(pod).next().unwrap())
}

impl Scene {
    pub(in crate::cli::diagnose) fn of(fault: &str) -> Self {
        let (wanted, status) = recorded(fault);
        let mut scene = Self {
            wanted: WantedCluster {
                consent: Consent { unattended: true, ..wanted.consent.clone() },
                ..wanted
            },
            status,
        };
        for pod in scene.facts().pods.manifests.iter_mut().filter(|it| it.error.is_none()) {
            *pod = manifest(&pod.path, &text_of(pod));
        }
        scene.with_files().with_data("/var/lib/etcd", 100)
    }

    pub(super) fn host(&mut self, name: &str) -> &mut KubeHost {
        self.status.hosts[name].kube.as_mut().unwrap().as_mut().unwrap()
    }

    pub(super) fn facts(&mut self) -> &mut NodeFacts {
        &mut self.host("node1").facts
    }

    pub(super) fn with_manifest(mut self, name: &str, text: &str) -> Self {
        let path = format!("{MANIFESTS}/{name}");
        self.facts().pods.manifests.retain(|it| it.path != path);
        self.facts().pods.manifests.push(manifest(&path, text));
        self
    }

    pub(super) fn exiting(mut self, pod: &str, error: &str) -> Self {
        self.facts()
            .pods
            .exits
            .insert(pod.into(), Exit { status: None, error: Some(error.into()) });
        self
    }

    /// Adds a backup of the healthy control plane.
    pub(in crate::cli::diagnose) fn with_backup(mut self) -> Self {
        let facts = Self::of("nothing").facts().clone();
        let archive = HostArchive {
            files: facts.inputs.changed.into_keys().collect(),
            manifests: facts.pods.manifests,
            ..HostArchive::default()
        };
        self.wanted.saved_files =
            Some(SavedFiles { hosts: [("node1".into(), archive)].into(), ..SavedFiles::default() });
        self.with_saved_contents()
    }

    pub(super) fn archive(&mut self) -> &mut HostArchive {
        &mut self.wanted.saved_files.as_mut().unwrap().hosts[0]
    }

    /// Returns what `--yes` with these names does: its repairs, and the members that it starts.
    pub(super) fn confirming(&self, names: &[&str]) -> Vec<String> {
        let confirmed_repairs = names.iter().map(ToString::to_string).collect();
        let decision = decide(
            &WantedCluster {
                consent: Consent { confirmed_repairs, ..self.wanted.consent.clone() },
                ..self.wanted.clone()
            },
            &self.status,
        );
        let all = decision.into_iter().flat_map(|it| {
            assert_eq!(it.etcd.restore, None);
            it.repairs.into_iter().map(|repair| repair.what).chain(it.etcd.start)
        });
        all.map(|what| what.replace(&format!("{MANIFESTS}/"), "")).collect()
    }

    /// Returns the refusal of `restore-cluster-state --yes`.
    pub(super) fn refusal_of_a_rollback(&self) -> Option<Refusal> {
        let snapshot = Some(SnapshotFile { has_digest: true, ..SnapshotFile::default() });
        let wanted = WantedCluster { goal: Goal::RollBack, snapshot, ..self.wanted.clone() };
        decide(&wanted, &self.status).err().map(|it| *it)
    }

    /// Returns the first repair that the prompt would offer.
    pub(super) fn offered(&self) -> Option<HostRepair> {
        let decision = decide(
            &WantedCluster {
                consent: Consent { unattended: false, ..self.wanted.consent.clone() },
                ..self.wanted.clone()
            },
            &self.status,
        );
        decision.ok()?.repairs.into_iter().next()
    }
}

/// Evidence of what last ran.
impl Scene {
    fn with_files(mut self) -> Self {
        for host in ["node1", "node2"] {
            let KubeHost { facts, tools, .. } = self.host(host);
            let paths = facts.inputs.changed.keys().filter(|path| !path.contains("bin/"));
            facts.inputs.files = paths
                .map(|path| {
                    (path.clone(), File { digest: format!("{host} {path}"), ..File::default() })
                })
                .collect();
            facts.system.versions.clone_from(tools);
        }
        self
    }

    fn with_saved_contents(mut self) -> Self {
        let mut then = Self::of("nothing");
        self.archive().record = Some(records(&then.wanted, &then.status)["node1"].clone());
        self.archive().contents = then.facts().inputs.files.clone();
        self
    }

    /// Adds a data directory. A higher revision was written later.
    pub(super) fn with_data(mut self, path: &str, revision: i64) -> Self {
        let written = Some(DataTime { at: revision, from_content: true });
        let found = self.facts().evidence.data_directories.get_or_insert_default();
        found.push(DataDirectory { path: path.into(), revision: Some(revision), written });
        self
    }

    pub(super) fn with_mirror(mut self, text: &str) -> Self {
        let pod = RanPod { spec: PodSpec::parse(text).unwrap(), uid: None };
        let mirror = Mirror { pod, node: "node1".into(), was_ready: true, ..Mirror::default() };
        Arc::make_mut(&mut self.facts().evidence.objects).mirrors.push(mirror);
        self
    }

    /// Adds the runtime's record of a pod that runs its manifest.
    pub(super) fn with_container(mut self, pod: &str) -> Self {
        let own = self.facts().manifests_of(pod).next().unwrap().clone();
        let arguments = own.flags.iter().map(|(name, value)| format!("--{name}={value}")).collect();
        let mounts = own.mounts.into_iter().map(|(point, path)| (point, path.unwrap())).collect();
        self.facts()
            .pods
            .containers
            .insert(pod.into(), Container { arguments, mounts, ..Container::default() });
        self
    }

    /// Adds the content of a file to the backup and its record.
    pub(super) fn with_saved_text(mut self, path: &str, text: &str) -> Self {
        let archive = self.archive();
        archive.contents.insert(path.into(), File { text: Some(text.into()), ..File::default() });
        archive.record.as_mut().unwrap().files.insert(path.into(), File::default());
        self
    }

    /// Gives etcd an encrypted value.
    pub(super) fn with_stored(mut self, value: &[u8]) -> Self {
        Arc::make_mut(&mut self.facts().evidence.objects).encryption_keys =
            Some(Vec::from_iter(encryption_key(value)));
        self
    }

    /// Sets the kubelet's version in the Node object.
    pub(super) fn with_kubelet(mut self, version: &str) -> Self {
        let versions = [("kubelet".to_owned(), version.to_owned())].into();
        Arc::make_mut(&mut self.facts().evidence.objects).versions.insert("node1".into(), versions);
        self
    }

    /// Replaces a file of the host after the backup.
    pub(super) fn with_rotated(mut self, path: &str) -> Self {
        self.facts().inputs.files[path].digest = "rotated".into();
        self
    }

    pub(super) fn with_expired_copy(mut self, path: &str) -> Self {
        let archive = self.archive();
        archive.contents[path].identities =
            vec![Identity { not_after: Some(1), ..Identity::default() }];
        archive.record.as_mut().unwrap().files[path] = archive.contents[path].clone();
        self
    }

    /// Adds a copy of a manifest in `/root`, with its change and modification times. The manifest vanished at 100.
    pub(super) fn with_copy(mut self, pod: &str, times: (i64, i64)) -> Self {
        let path = format!("/root/{pod}.yaml");
        self.facts().pods.moved_manifests.push(manifest(&path, &healthy(pod)));
        self.facts().pods.times = [(path, times), (MANIFESTS.into(), (100, 100))].into();
        self
    }
}
