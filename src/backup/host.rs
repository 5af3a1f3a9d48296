//! Collects the parts of a backup other than the etcd snapshot from a host: files, binaries, images and packages.

use crate::clients::IMAGES;
use crate::cluster::kube::facts::PodManifest;
use crate::cluster::kube::paths::KubePaths;
use crate::cluster::layout::{ETCD_BINARIES, Layout};
use crate::cluster::paths::EtcdPaths;
use crate::distribution::shell;
use crate::probe;
use crate::probe::{NODE_EXTRAS, NODE_PARTS, SYSCTLS};
use crate::transport::files::words;
use crate::transport::{Command, Connection, RunAs, Sink, quote};
use bytes::Bytes;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc::Sender;

/// For what is a gigabyte at most. A store that takes it slowly counts as well.
const DEADLINE: Duration = Duration::from_secs(1800);

/// A host that is reached.
#[derive(Debug, Clone)]
pub struct Host {
    /// The way to it.
    pub connection: Arc<dyn Connection>,
    /// As whom: only root reads keys.
    pub run_as: Option<RunAs>,
}

impl Host {
    /// Sends the host's files as a `tar`.
    pub async fn files(
        &self,
        etcd: &EtcdPaths,
        kube: &KubePaths,
        into: Sender<Bytes>,
    ) -> Result<(), String> {
        self.files_of_pods(etcd, kube, &[], into).await.map(drop)
    }

    /// The same with the files that these static pods read. Returns what the host needs, but cannot be saved.
    pub(super) async fn files_of_pods(
        &self,
        etcd: &EtcdPaths,
        kube: &KubePaths,
        pods: &[PodManifest],
        into: Sender<Bytes>,
    ) -> Result<BTreeSet<String>, String> {
        let inputs = pods.iter().flat_map(|pod| pod.inputs_on_host().chain([pod.path.clone()]));
        let logs = pods.iter().filter_map(|pod| pod.on_host(pod.flags.get("audit-log-path")?));
        let [inputs, logs] =
            [inputs.collect(), logs.collect()].map(|paths: Vec<_>| paths.join("\n"));
        let layout = self.layout(etcd).await?;
        let named = layout.settings.iter().filter(|(key, _)| key.ends_with("_FILE"));
        let named = named.map(|(_, setting)| setting.value.as_str());
        let etcd_files: Vec<&str> = layout.files.iter().map(String::as_str).chain(named).collect();
        let settings = settings(&[
            ("config_dir", &kube.config_dir),
            ("manifest_dir", &kube.manifest_dir),
            ("inputs", &inputs),
            ("logs", &logs),
            ("kube_cert_dir", &kube.cert_dir),
            ("cert_dir", &etcd.cert_dir),
            ("etcd_cert_dir", &layout.cert_dir),
            ("env_file", &etcd.env_file),
            ("etcd_files", &etcd_files.join(" ")),
            ("bin_dir", &etcd.bin_dir),
            ("proxy", "no"),
        ]);
        let extras = format!("node_extras() (\n{SYSCTLS}{NODE_EXTRAS})\n");
        let script = concat!(include_str!("host_inputs.sh"), include_str!("host_files.sh"));
        let remarks =
            self.send_with_remarks(settings + &extras + &shell::backup() + script, into).await?;
        Ok(remarks
            .lines()
            .filter_map(|line| Some(line.strip_prefix("unsaved ")?.to_owned()))
            .collect())
    }

    /// Sends what etcd holds for its old API, where that is on.
    pub async fn etcd_v2(&self, etcd: &EtcdPaths, into: Sender<Bytes>) -> Result<(), String> {
        let layout = self.layout(etcd).await?;
        let data = settings(&[("data", &layout.data_dir)]);
        let paths = layout.script(etcd, self.connection.host());
        self.send(data + &paths + include_str!("host_v2.sh"), into).await
    }

    /// Sends how the containers were started that no kubelet starts, as JSON.
    pub async fn containers(&self, into: Sender<Bytes>) -> Result<(), String> {
        self.send(include_str!("host_containers.sh").to_owned(), into).await
    }

    /// Sends what makes the host a node and a member, as a `tar`.
    pub async fn programs(
        &self,
        etcd: &EtcdPaths,
        kube: &KubePaths,
        into: Sender<Bytes>,
    ) -> Result<(), String> {
        let layout = self.layout(etcd).await?;
        let binaries = ETCD_BINARIES.iter().filter_map(|name| layout.binaries.get(*name));
        let settings = settings(&[
            ("config_dir", &kube.config_dir),
            ("manifest_dir", &kube.manifest_dir),
            ("bin_dir", &etcd.bin_dir),
            ("etcd_binaries", &binaries.cloned().collect::<Vec<_>>().join("\n")),
            ("proxy", "no"),
        ]);
        // It ends where no kubelet runs.
        let parts = format!("node_parts() (\n{NODE_PARTS})\n");
        let path = "PATH=$bin_dir:/usr/local/bin:/usr/bin:/bin:$PATH:/opt/bin\n";
        self.send(
            settings + &parts + path + &shell::backup() + include_str!("host_programs.sh"),
            into,
        )
        .await
    }

    /// Sends the images of the host's containers, as their runtime exports them.
    pub async fn images(
        &self,
        etcd: &EtcdPaths,
        kube: &KubePaths,
        into: Sender<Bytes>,
    ) -> Result<(), String> {
        let settings = settings(&[
            ("manifest_dir", &kube.manifest_dir),
            ("bin_dir", &etcd.bin_dir),
            ("client", ""),
        ]);
        self.send(settings + IMAGES + include_str!("host_images.sh"), into).await
    }

    /// Sends the list of the host's packages.
    pub async fn packages(&self, into: Sender<Bytes>) -> Result<(), String> {
        self.send(include_str!("host_packages.sh").to_owned(), into).await
    }

    /// The layout of the etcd that `declared` means.
    pub(super) async fn layout(&self, declared: &EtcdPaths) -> Result<Layout, String> {
        let layout = probe::layout(&*self.connection, self.run_as.clone(), declared).await;
        layout.map_err(|error| error.to_string())
    }

    /// Sends what a script prints.
    pub(crate) async fn send(&self, script: String, into: Sender<Bytes>) -> Result<(), String> {
        self.send_with_remarks(script, into).await.map(drop)
    }

    /// The same, and returns its standard error.
    async fn send_with_remarks(
        &self,
        script: String,
        into: Sender<Bytes>,
    ) -> Result<String, String> {
        let command = Command::new(script)
            .run_as(self.run_as.clone())
            .stdout(Sink::Pieces(into))
            .deadline(DEADLINE);
        match self.connection.run(command).await {
            Ok(output) if output.success() => Ok(output.stderr_text()),
            Ok(output) => Err(words(&output)),
            Err(error) => Err(error.to_string()),
        }
    }
}

/// Variables of a script.
fn settings(of: &[(&str, &str)]) -> String {
    of.iter().map(|(name, value)| format!("{name}={}\n", quote(value))).collect::<Vec<_>>().concat()
}

#[cfg(test)]
#[cfg(feature = "test-hosts")]
mod tests {
    use super::*;
    use crate::backup::saved_files::list;
    use crate::transport::LocalConnection;

    /// A site in the current directory. The key is behind two links, and one configuration names another.
    const SITE: &str = r#"mkdir -p k/manifests srv/keys admission far audit data/member; chmod 700 far
        printf 'kind: EncryptionConfiguration\n- kms: {}\n' >srv/keys/2.yaml; ln -s 2.yaml srv/keys/keys.yaml; ln -s srv/keys enc
        printf '%s\n' "kubeConfigFile: $PWD/far/webhook" " # $PWD/far/old" /etc/shadow "$PWD//enc/./2.yaml" >admission/main
        for file in far/webhook far/old far/linked audit/policy audit/events data/member/db; do echo x >$file; done
        ln -s far hop; ln -s ../hop/linked k/linked
        cat >k/manifests/api.yaml <<END
{"kind": "Pod", "apiVersion": "v1", "metadata": {"name": "kube-apiserver"}, "spec": {"containers": [{"name": "a", "image": "a",
 "command": ["kube-apiserver", "--encryption-provider-config=/keys/keys.yaml", "--audit-log-path=/audit/events", "--other=$PWD/admission/main"],
 "volumeMounts": [{"name": "e", "mountPath": "/keys"}, {"name": "a", "mountPath": "/audit"}]}],
 "volumes": [{"name": "e", "hostPath": {"path": "$PWD/enc"}}, {"name": "a", "hostPath": {"path": "$PWD/audit"}}, {"hostPath": {"path": "$PWD/data"}}]}}
END"#;

    #[tokio::test]
    async fn what_a_pod_reads_is_saved_through_links_but_no_log_or_data() {
        let directory = tempfile::tempdir().unwrap();
        let at = |path: &str| directory.path().join(path).display().to_string();
        let shell = |script| {
            std::process::Command::new("sh")
                .args(["-ec", script])
                .current_dir(&directory)
                .status()
                .unwrap()
        };
        assert!(shell(SITE).success());
        let path = at("k/manifests/api.yaml");
        let pods = [probe::manifest(&path, &std::fs::read_to_string(&path).unwrap())];
        let kube = KubePaths {
            config_dir: at("k"),
            manifest_dir: at("k/manifests"),
            ..KubePaths::default()
        };
        let host = Host { connection: Arc::new(LocalConnection::new("here")), run_as: None };
        let (into, mut pieces) = tokio::sync::mpsc::channel(100_000);
        let unsaved = host.files_of_pods(&EtcdPaths::default(), &kube, &pods, into).await.unwrap();
        assert!(unsaved.first().unwrap().starts_with("the KMS that"), "{unsaved:?}");
        let pieces: Vec<Bytes> = std::iter::from_fn(|| pieces.try_recv().ok()).collect();
        std::fs::write(at("saved.tar"), pieces.concat()).unwrap();

        let archive = list(at("saved.tar").as_ref()).unwrap();
        for path in ["enc/keys.yaml", "far/webhook", "k/linked", "audit/policy"] {
            assert!(archive.has(&at(path)), "{path}: {:#?}", archive.files);
        }
        for path in ["far/old", "audit/events", "data/member/db", "/etc/shadow", "enc/other.yaml"] {
            assert!(!archive.has(&at(path)), "{path}");
        }
        assert!(
            shell(
                r#"mkdir new; tar -C new -xpf saved.tar; [ "$(stat -c %a "new$PWD/far")" = 700 ]"#
            )
            .success()
        );
    }
}
