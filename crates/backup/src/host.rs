//! Collects the parts of a backup other than the etcd snapshot from a host: files, binaries, images and packages.

use super::images::Export;
use bytes::Bytes;
use rrecover_base::quote_printed;
use rrecover_probe as probe;
use rrecover_probe::ProbeLimits;
use rrecover_probe::parts::{Inspector, Parts, SAVED_PARTS, inspect};
use rrecover_shell::{COMMON, adapt, variables};
use rrecover_ssh::files::words;
use rrecover_ssh::{Command, Connection, Input, Output, RunAs, Sink};
use rrecover_state::kube::paths::KubePaths;
use rrecover_state::layout::{ETCD_BINARIES, KubeLayout, Layout};
use rrecover_state::paths::EtcdPaths;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc::Sender;

/// For what is a gigabyte at most. A store that takes it slowly counts as well.
const DEADLINE: Duration = Duration::from_mins(30);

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
        self.files_and_gaps(etcd, kube, None, into).await.map(drop)
    }

    /// The same, and returns what the host needs, but cannot be saved. `ca_key` is the path of the key of etcd's CA,
    /// which no configuration names.
    pub(super) async fn files_and_gaps(
        &self,
        etcd: &EtcdPaths,
        kube: &KubePaths,
        ca_key: Option<&str>,
        into: Sender<Bytes>,
    ) -> Result<BTreeSet<String>, String> {
        let kube = self.kube_layout(etcd, kube).await?;
        let layout = self.layout(etcd).await?;
        let named = layout.settings.iter().filter(|(key, _)| key.ends_with("_FILE"));
        let named = named.map(|(_, setting)| setting.value.as_str());
        let etcd_files: Vec<&str> =
            layout.files.iter().map(String::as_str).chain(named).chain(ca_key).collect();
        let start = |host: &Inspector<'_>| {
            let named = host.named_by_server(&etcd.unit).into_iter();
            // Binaries are in another archive.
            let named = named.filter(|it| !it.contains("/bin/") && !it.contains("/sbin/"));
            let node_files = Vec::from_iter(host.node_files().into_iter().chain(named));
            (node_files, host.unit_files(&etcd.unit), host.saved_files())
        };
        let (node_files, server_files, search) = self.inspect(&kube, "files", start).await?;
        let settings = variables(&[
            ("cert_dir", &etcd.cert_dir),
            ("etcd_cert_dir", &layout.cert_dir),
            ("env_file", &etcd.env_file),
            ("etcd_files", &etcd_files.join(" ")),
            ("node_files", &node_files.join(" ")),
            ("server_files", &server_files.join(" ")),
        ]);
        let script = rrecover_shell::for_kubernetes(&kube)
            + &settings
            + &self.server_layout(etcd).await?.variables()
            + &adapt::backup()
            + include_str!("host_files.sh");
        let links = self.run(Command::new(format!("{script}usual | links"))).await?.stdout_text();
        let host = (&*self.connection, self.run_as.clone());
        let found = Box::pin(search.complete(host, &kube, links.lines())).await;
        let found = found.map_err(|error| error.to_string())?;
        // The mode of a directory may be all that protects a key in it. `/.` takes that from the target of a link. /tmp
        // protects nothing, and tar fails if a directory changes while it is read.
        let above =
            found.paths.iter().flat_map(|it| it.match_indices('/').map(|(at, _)| &it[..at]));
        let above = above.filter(|it| !["", "/tmp"].contains(it)).map(|it| format!("{it}/.\n"));
        let named: String = found.paths.iter().map(|it| format!("{it}\n")).chain(above).collect();
        let more = found.undecodable.iter().map(|it| format!("find {}; ", quote_printed(it)));
        let script = format!("{script}{{ cat; {}}} | archive", String::from_iter(more));
        let archive = Command::new(script).whole_stdin(Input::Bytes(named.into()));
        self.run(archive.stdout(Sink::Pieces(into))).await.map(|_| found.unsaved)
    }

    /// Sends what etcd holds for its old API, where that is on.
    pub async fn etcd_v2(&self, etcd: &EtcdPaths, into: Sender<Bytes>) -> Result<(), String> {
        let layout = self.layout(etcd).await?;
        let data = variables(&[("data", &layout.data_dir)]);
        let paths = rrecover_shell::for_etcd(&layout, etcd, self.connection.host());
        self.send(data + &paths + include_str!("host_v2.sh"), into).await
    }

    /// Sends a consistent copy of a SQLite database that is in use, as a `tar`.
    pub(super) async fn sqlite(&self, path: &str, into: Sender<Bytes>) -> Result<(), String> {
        self.send(variables(&[("database", path)]) + COMMON + include_str!("host_sqlite.sh"), into)
            .await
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
        let parts = |host: &Inspector<'_>| {
            host.node(false).map_or_default(|node| host.with_endpoint(node, false))
        };
        self.send_programs(etcd, &*self.kube_layout(etcd, kube).await?, parts, into).await
    }

    /// The same for an etcd host whose kubelet runs only etcd. That kubelet's drop-ins would break a node, and are among
    /// the host's files.
    pub(super) async fn standalone_programs(
        &self,
        etcd: &EtcdPaths,
        kube: &KubePaths,
        into: Sender<Bytes>,
    ) -> Result<(), String> {
        let parts = |host: &Inspector<'_>| {
            let mut node = host.node(false).unwrap_or_default();
            node.retain(|_, path| !path.contains("/etc/systemd/system/kubelet.service.d/"));
            host.with_endpoint(node, false)
        };
        self.send_programs(etcd, &*self.kube_layout(etcd, kube).await?, parts, into).await
    }

    /// Sends what makes the host a load balancer for the API of the control plane with the layout `plane`, as a `tar`.
    pub(super) async fn balancer_programs(
        &self,
        etcd: &EtcdPaths,
        kube: &KubePaths,
        plane: Option<&KubeLayout>,
        into: Sender<Bytes>,
    ) -> Result<(), String> {
        let mut layout = self.kube_layout(etcd, kube).await?;
        if let Some(plane) = plane {
            layout.api_endpoint.clone_from(&plane.api_endpoint);
            layout.admin_endpoint.clone_from(&plane.admin_endpoint);
            layout.api_port.clone_from(&plane.api_port);
        }
        let parts =
            |host: &Inspector<'_>| host.with_endpoint(host.node(false).unwrap_or_default(), false);
        self.send_programs(etcd, &layout, parts, into).await
    }

    /// Sends the binaries of etcd and of the distribution, and the `parts` with their origins.
    async fn send_programs(
        &self,
        etcd: &EtcdPaths,
        kube: &KubeLayout,
        parts: impl Fn(&Inspector<'_>) -> Parts,
        into: Sender<Bytes>,
    ) -> Result<(), String> {
        let layout = self.layout(etcd).await?;
        let read =
            |host: &Inspector<'_>| (host.with_origins(parts(host)), host.packaged_services());
        let (parts, services) = self.inspect(kube, "programs", read).await?;
        let binaries = ETCD_BINARIES.iter().filter_map(|name| layout.binaries.get(*name));
        let script = rrecover_shell::for_kubernetes(kube)
            + &self.server_layout(etcd).await?.variables()
            + &programs_script(&parts, binaries.chain(&services).map(String::as_str));
        self.send(script, into).await
    }

    /// Sends the images of the host's containers, as their runtime exports them. Fails if the control plane needs one
    /// that cannot be exported.
    pub async fn images(
        &self,
        etcd: &EtcdPaths,
        kube: &KubePaths,
        into: Sender<Bytes>,
    ) -> Result<(), String> {
        let layout = self.kube_layout(etcd, kube).await?;
        let export = Export::prepare(self, &layout).await?;
        export.send(into).await?;
        export.lost_essentials().map_or(Ok(()), Err)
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

    /// The layout of the server that runs etcd; empty if there is none.
    async fn server_layout(&self, etcd: &EtcdPaths) -> Result<probe::ServerLayout, String> {
        let found = probe::server_layout(&*self.connection, self.run_as.clone(), &etcd.unit).await;
        found.map_err(|error| error.to_string())
    }

    /// The layout of Kubernetes, starting from the inventory's paths.
    pub(super) async fn kube_layout(
        &self,
        etcd: &EtcdPaths,
        kube: &KubePaths,
    ) -> Result<Box<KubeLayout>, String> {
        let (declared, limits) =
            (Box::new(KubeLayout::declared(kube, &etcd.bin_dir)), ProbeLimits::patient());
        let layout = probe::kube_layout(&*self.connection, self.run_as.clone(), &declared, &limits);
        Box::pin(layout).await.map_err(|error| error.to_string())
    }

    /// Sends what a script prints.
    pub(crate) async fn send(&self, script: String, into: Sender<Bytes>) -> Result<(), String> {
        self.run(probe::of_any_length(script).stdout(Sink::Pieces(into))).await.map(drop)
    }

    async fn run(&self, command: Command) -> Result<Output, String> {
        match self.connection.run(command.run_as(self.run_as.clone()).deadline(DEADLINE)).await {
            Ok(output) if output.success() => Ok(output),
            Ok(output) => Err(words(&output)),
            Err(error) => Err(error.to_string()),
        }
    }

    /// Returns the value of `reader` on this host.
    pub(super) async fn inspect<T>(
        &self,
        layout: &KubeLayout,
        topic: &'static str,
        reader: impl Fn(&Inspector<'_>) -> T,
    ) -> Result<T, String> {
        let host = (&*self.connection, self.run_as.clone());
        inspect(host, layout, Some(topic), reader).await.map_err(|error| error.to_string())
    }
}

/// Returns the script that archives a host's `parts`, and more `binaries`.
pub(crate) fn programs_script<'a>(
    parts: &'a Parts,
    binaries: impl Iterator<Item = &'a str>,
) -> String {
    let optional = &parts.paths(&["optional", "library"]) - &parts.paths(&["adapted"]);
    let paths = (&parts.paths(&["program", "file"]) - &optional).into_iter().chain(binaries);
    let settings = variables(&[
        ("parts", parts.text.as_str()),
        ("paths", &Vec::from_iter(paths).join("\n")),
        ("optional", &Vec::from_iter(optional).join("\n")),
        ("saved_parts", SAVED_PARTS),
    ]);
    settings + &adapt::backup() + include_str!("host_programs.sh")
}

#[cfg(test)]
#[cfg(feature = "test-hosts")]
mod tests {
    use super::*;
    use crate::saved_files::list;
    use rrecover_ssh::LocalConnection;

    /// A site in the current directory. The key is behind two links, and one configuration names another.
    const SITE: &str = r#"mkdir -p k/manifests srv/keys admission far audit data/member; chmod 700 far
        printf 'kind: EncryptionConfiguration\n- kms: {}\n' >srv/keys/2.yaml; ln -s 2.yaml srv/keys/keys.yaml; ln -s srv/keys enc
        printf '%s\n' "kubeConfigFile: $PWD/far/webhook" " # $PWD/far/old" /etc/shadow "$PWD//enc/./2.yaml" >admission/main
        for file in far/webhook far/old far/linked audit/policy audit/events data/member/db; do echo x >$file; done
        latin=srv/keys/$(printf 'cl\351s'); mkdir "$latin"; echo x >"$latin/tls.key"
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
        let kube = KubePaths {
            config_dir: at("k"),
            manifest_dir: at("k/manifests"),
            ..KubePaths::default()
        };
        let host = Host { connection: Arc::new(LocalConnection::new("here")), run_as: None };
        let (into, mut pieces) = tokio::sync::mpsc::channel(100_000);
        let unsaved = host.files_and_gaps(&EtcdPaths::default(), &kube, None, into).await.unwrap();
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
                r#"mkdir new; tar -C new -xpf saved.tar; [ "$(stat -c %a "new$PWD/far")" = 700 ]
                   test -f "new$PWD"/srv/keys/cl*s/tls.key"#
            )
            .success()
        );
    }

    #[tokio::test]
    async fn a_database_that_is_written_to_is_copied_with_every_committed_row() {
        use std::sync::atomic::{AtomicI64, Ordering::SeqCst};
        let directory = tempfile::tempdir().unwrap();
        let [path, archive] = ["live.db", "copy.tar"].map(|name| directory.path().join(name));
        let database = rusqlite::Connection::open(&path).unwrap();
        let schema = "PRAGMA journal_mode=WAL; PRAGMA synchronous=OFF;
            CREATE TABLE kine (id INTEGER PRIMARY KEY, name UNIQUE, deleted, value); INSERT INTO kine VALUES (1, '/', 0, '')";
        database.execute_batch(schema).unwrap();
        let committed = Arc::new(AtomicI64::new(1));
        let counter = Arc::downgrade(&committed);
        std::thread::spawn(move || {
            while let Some(counter) = counter.upgrade() {
                let row = "INSERT INTO kine VALUES (NULL, '/' || random(), 0, zeroblob(9000))";
                database.execute(row, []).unwrap();
                counter.fetch_add(1, SeqCst);
                // The rate of a busy cluster. The log then starts over about once a second.
                std::thread::sleep(Duration::from_millis(5));
            }
        });
        let host = Host { connection: Arc::new(LocalConnection::new("here")), run_as: None };
        while let before @ ..800 = committed.load(SeqCst) {
            let (into, mut pieces) = tokio::sync::mpsc::channel(100_000);
            host.sqlite(path.to_str().unwrap(), into).await.unwrap();
            let pieces: Vec<Bytes> = std::iter::from_fn(|| pieces.try_recv().ok()).collect();
            std::fs::write(&archive, pieces.concat()).unwrap();
            let opened = tempfile::tempdir().unwrap();
            let copy = rrecover_formats::sqlite::unpack(&archive, opened.path()).await.unwrap();
            assert!(
                copy.revision >= before && copy.keys == copy.revision.unsigned_abs(),
                "{copy:?}"
            );
        }
    }
}
