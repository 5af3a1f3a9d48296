//! Parses the output of `server.sh`: the unit and the datastore of a server that runs the whole control plane.

use super::exits::{self, value};
use super::node::{quoted, service};
use super::sections::Sections;
use rrecover_shell::adapt;
use rrecover_state::kube::server::{Datastore, DeletedDatabase, PodFailure, ServerFacts};

pub(super) const SERVER: &str = include_str!("server.sh");

/// Returns the script that defines the function `locate_server`, and those for the server's static pods.
pub fn server_layout() -> String {
    adapt::server() + include_str!("server_layout.sh") + include_str!("server_pods.sh")
}

/// Returns `None` for a host that was not probed as a server.
pub(super) fn read(sections: &Sections<'_>) -> Option<ServerFacts> {
    let lines = sections.get("server")?;
    let created = super::objects::of_system(sections, "creationTimestamp")
        .and_then(|it| it.parse().ok())
        .map(jiff::Timestamp::as_second);
    let born = value(lines, "born").and_then(|at| at.parse().ok());
    Some(ServerFacts {
        unit: value(lines, "unit")?.to_owned(),
        state: super::kube::unit(value(lines, "state")?),
        service: service(lines),
        root: value(lines, "root")?.to_owned(),
        config: value(lines, "config").map(str::to_owned),
        datastore: datastore(value(lines, "datastore")?, value(lines, "lost").is_some()),
        errors: sections.lines("server_errors").iter().filter_map(|line| quoted(line)).collect(),
        born,
        created,
        deleted: deleted(lines),
        has_token: value(sections.lines("state_files"), "token").is_some(),
        integrity: None,
        without_etcd: value(lines, "without_etcd").is_some(),
        failing_pods: sections.all().filter_map(failing_pod).collect(),
    })
}

/// Parses a section of `failing_pods`; `None` for any other section, and for a pod that has shown no error.
fn failing_pod((section, lines): (&str, &[&str])) -> Option<(String, PodFailure)> {
    let name = section.strip_prefix("server_pod ")?.to_owned();
    // The kubelet only reports that it waits after a crash. The reason is in the container's log.
    let of_kubelet = value(lines, "kubelet").filter(|it| !it.contains("CrashLoopBackOff"));
    let (error, log) = match of_kubelet.and_then(quoted) {
        Some(error) => (format!("the kubelet cannot start {name}: {error}"), "kubelet_log"),
        None => (format!("{name} exits: {}", exits::crash(lines)?), "attempt"),
    };
    Some((name, PodFailure { error, log: value(lines, log)?.to_owned() }))
}

/// Returns the server's open files, if one of them is no longer at its path.
fn deleted(lines: &[&str]) -> Option<DeletedDatabase> {
    let [database, log] = ["detached_database", "detached_log"].map(|it| value(lines, it));
    database.or(log)?;
    Some(DeletedDatabase {
        database: database.or(value(lines, "database"))?.to_owned(),
        log: log.or(value(lines, "log")).map(str::to_owned),
    })
}

/// Only known schemes are named: the rest of an endpoint has the database's password.
fn datastore(line: &str, is_lost: bool) -> Datastore {
    let (kind, rest) = line.split_once(' ').unwrap_or((line, ""));
    let name = match (kind, rest) {
        ("etcd", _) => return Datastore::Etcd,
        ("sqlite", path) => return Datastore::Sqlite { path: path.to_owned(), is_lost },
        (_, "postgres" | "postgresql") => "PostgreSQL",
        (_, "mysql") => "MySQL",
        (_, "nats") => "NATS",
        (_, "sqlite") => "SQLite",
        (_, "http" | "https" | "etcd") => "an external etcd",
        _ => "an external database",
    };
    Datastore::External(name.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A shell stands in for the server, and a function for `systemctl show`.
    #[test]
    fn the_database_of_a_server_is_the_one_that_it_has_open_or_that_a_flag_names() {
        let directory = tempfile::tempdir().unwrap();
        let root = directory.path().canonicalize().unwrap().display().to_string();
        for (flags, open) in [
            ("-d $PWD/new", "/dev/null"),
            ("-d=$PWD/new", "/dev/null"),
            ("-data-dir $PWD/new", "/dev/null"),
            ("-c $PWD/config", "/dev/null"),
            ("-c $PWD/json", "/dev/null"),
            ("--data-dir $PWD/old", "new/server/db/state.db"),
            ("-d $PWD/new --cluster-init=False", "/dev/null"),
            ("-d $PWD/new --cluster-init", "new/server/db/state.db"),
        ] {
            let script = format!(
                "for it in old new; do mkdir -p $it/server/db $it/server/tls; : >$it/server/db/state.db; done
                echo \"data-dir: $PWD/new\" >config; exec 3<{open}
                printf '{{\\n  \"data-dir\": \"%s\",\\n  \"a\": {{\\n    \"data-dir\": 1\\n  }}\\n}}\\n' $PWD/new >json
                timeout() {{ printf '%s\\n' MainPID=$$ \"ExecStart={{ argv[]=k3s server {flags} ; }}\"; }}
                {}locate_server k3s; echo \"$datastore\"",
                server_layout()
            );
            let output = std::process::Command::new("sh")
                .args(["-c", &script])
                .current_dir(&root)
                .output()
                .unwrap();
            assert_eq!(
                String::from_utf8_lossy(&output.stdout),
                format!("sqlite {root}/new/server/db/state.db\n"),
                "{flags}"
            );
        }
    }
}
