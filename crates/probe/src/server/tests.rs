//! Tests how a server is located. A script stands in for `systemctl show`, and a shell for the server.

use super::*;
use crate::collector::tests::Directory;
use std::io::Read as _;
use std::process::{Child, Command, Stdio};

/// A host whose server has a file open, and exits with its input.
struct Host {
    place: Directory,
    server: Child,
}

impl Host {
    /// In `flags`, `@` stands for the host's directory.
    fn new(flags: &str, open: &str) -> Self {
        let files = [
            "old/server/db/state.db",
            "old/server/tls/x",
            "new/server/db/state.db",
            "new/server/tls/x",
        ];
        let place = Directory::with(&files.map(|it| (it, "")));
        let mut shell = Command::new("sh");
        shell.args(["-c", &format!("exec 3<{open}; echo; read -r _")]).current_dir(place.root());
        let mut server = shell.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        server.stdout.take().unwrap().read_exact(&mut [0]).unwrap();
        let (flags, pid) = (flags.replace('@', place.root()), server.id());
        let files = format!("'EnvironmentFiles={} (ignore_errors=yes)'", place.path("env"));
        place.tool(
            "systemctl",
            &format!(
                r"printf '%s\n' MainPID={pid} {files} 'ExecStart={{ argv[]=k3s server {flags} ; }}'"
            ),
        );
        Self { place, server }
    }

    fn write(&self, name: &str, text: &str) {
        std::fs::write(self.place.path(name), text.replace('@', self.place.root())).unwrap();
    }

    async fn located(&self, unit: &str) -> ServerLayout {
        self.place.read(|host| ServerLayout::read(host, unit)).await
    }
}

impl Drop for Host {
    fn drop(&mut self) {
        self.server.wait().unwrap();
    }
}

#[tokio::test]
async fn the_database_of_a_server_is_the_one_that_it_has_open_or_that_a_flag_names() {
    for (flags, open) in [
        ("-d @/new", "/dev/null"),
        ("-d=@/new", "/dev/null"),
        ("-data-dir @/new", "/dev/null"),
        ("--data-dir ${PLACE}", "/dev/null"),
        ("-c @/config", "/dev/null"),
        ("-c @/damaged", "/dev/null"),
        ("-c @/json", "/dev/null"),
        ("--data-dir @/old", "new/server/db/state.db"),
        ("-d @/new --cluster-init=False", "/dev/null"),
        ("-d @/new --cluster-init", "new/server/db/state.db"),
    ] {
        let host = Host::new(flags, open);
        host.write("env", "PLACE=@/new\n");
        host.write("config", "data-dir: @/new\n");
        host.write("damaged", "data-dir: @/new\n{[\n");
        host.write(
            "json",
            "{\n  \"data-dir\": \"@/new\",\n  \"a\": {\n    \"data-dir\": 1\n  }\n}\n",
        );
        assert_eq!(
            host.located("k3s").await.database(),
            Some(&*host.place.path("new/server/db/state.db")),
            "{flags}"
        );
    }
}

#[tokio::test]
async fn a_flag_overrides_the_configuration_and_that_the_environment() {
    for (flags, config, expected) in [
        ("-t flag", "token: file", "flag"),
        ("", "token: >-\n  file\n", "file"),
        ("", "", "variable"),
        ("--token-file @/token", "token: file", "in a file"),
        ("--token $UNKNOWN", "", "stored"),
    ] {
        let host = Host::new(&format!("-c @/config -d @/new {flags}"), "/dev/null");
        host.write("config", config);
        host.write("env", "K3S_TOKEN='variable'\n");
        host.write("token", "in a file\n");
        host.write("new/server/token", "stored\n");
        let found = host.located("k3s").await;
        assert_eq!(host.place.read(|host| found.token(host)).await.unwrap().expose(), expected);
        assert!(!found.variables().contains(expected));
    }
}

#[tokio::test]
async fn only_the_kind_of_an_external_datastore_is_named() {
    for (unit, config, expected) in [
        ("k3s", "datastore-endpoint: postgres://a:secret", "PostgreSQL"),
        ("k3s", "datastore-endpoint: \"postgres://a:secret", "PostgreSQL"),
        ("k0scontroller", "spec:\n  storage:\n    type: kine\n{[", "SQLite"),
        ("rke2-server", "datastore-endpoint: secret", "an external database"),
        (
            "k0scontroller",
            "spec: {storage: {type: kine, kine: {dataSource: 'mysql://secret'}}}",
            "MySQL",
        ),
        (
            "k0scontroller",
            "spec: {storage: {etcd: {externalCluster: {etcdPrefix: a}}}}",
            "an external etcd",
        ),
    ] {
        let host = Host::new("-c @/config", "/dev/null");
        host.write("config", config);
        assert_eq!(host.located(unit).await.datastore, Datastore::External(expected.to_owned()));
    }
}

#[tokio::test]
async fn an_open_database_that_is_no_longer_at_its_path_is_found() {
    for change in
        ["", "rm state.db", "mv state.db state.db.old", "cp state.db new && mv new state.db"]
    {
        let host = Host::new("-d @/new", "new/server/db/state.db");
        let directory = host.place.path("new/server/db");
        assert!(
            Command::new("sh")
                .args(["-c", change])
                .current_dir(&directory)
                .status()
                .unwrap()
                .success()
        );
        let deleted = host
            .place
            .read(|it| deleted_database(it, "k3s", &format!("{directory}/state.db")))
            .await;
        let expected = (!change.is_empty()).then(|| format!("/proc/{}/fd/3", host.server.id()));
        assert_eq!(deleted.map(|it| it.database), expected, "{change}");
    }
}

#[tokio::test]
async fn the_server_that_an_interrupted_run_has_joined_is_no_setting() {
    for (drop_in, founds) in [("rrecover.conf", true), ("own.conf", false)] {
        let host = Host::new("", "/dev/null");
        let shown = format!(
            "DropInPaths=/run/{drop_in} 'ExecStart={{ argv[]=k3s server --server=https://a ; }}'"
        );
        host.place.tool("systemctl", &format!(r"printf '%s\n' {shown}"));
        assert_eq!(host.located("k3s").await.founds, founds);
    }
}
