//! Locates a server that runs the whole control plane, with the scripts of its distribution.

use super::sections::{value, values};
use rrecover_shell::adapt;
use rrecover_state::kube::server::{Datastore, DeletedDatabase};

/// Returns the script that defines the function `locate_server`, and those for the server's static pods.
pub fn server_layout() -> String {
    adapt::server() + include_str!("server_layout.sh") + include_str!("server_pods.sh")
}

/// What `locate_server` has found. `server_layout.sh` describes the fields.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct ServerLayout<'a> {
    pub(super) root: &'a str,
    pub(super) config: Vec<&'a str>,
    pub(super) datastore: &'a str,
    pub(super) born: &'a str,
    pub(super) ca: &'a str,
    pub(super) stored: Vec<&'a str>,
    pub(super) caches: Vec<&'a str>,
    /// The root and the state directory of its containerd.
    pub(super) containerd: Option<[&'a str; 2]>,
    pub(super) kubelet_log: &'a str,
    pub(super) without_etcd: bool,
    /// Whether it has a token to start with. Checked only if it fails.
    pub(super) has_token: bool,
    /// Its static pods that have no process.
    pub(super) stopped_pods: Vec<&'a str>,
    /// The open files of its SQLite database, if one of them is no longer at its path.
    pub(super) deleted: Option<DeletedDatabase>,
}

impl<'a> ServerLayout<'a> {
    /// Parses the section `server` of `kube.sh`.
    pub(super) fn parse(lines: &[&'a str]) -> Self {
        let text = |name| value(lines, name).unwrap_or_default();
        let words = |name| text(name).split_whitespace().collect::<Vec<_>>();
        Self {
            root: text("root"),
            config: words("config"),
            datastore: text("datastore"),
            born: text("born"),
            ca: text("ca"),
            stored: words("stored"),
            caches: words("caches"),
            containerd: words("containerd").try_into().ok(),
            kubelet_log: text("kubelet_log"),
            without_etcd: !text("without_etcd").is_empty(),
            has_token: !text("token").is_empty(),
            stopped_pods: values(lines, "stopped").collect(),
            deleted: deleted(lines),
        }
    }

    /// The patterns of the directories that it writes its state to.
    pub(super) fn directories(&self) -> Vec<String> {
        let root = Some(self.root).filter(|it| !it.is_empty());
        root.into_iter().flat_map(|it| [it.to_owned(), format!("{it}/*/db")]).collect()
    }

    /// The path of its SQLite database, if it has one.
    pub(super) fn database(&self) -> Option<&'a str> {
        self.datastore.strip_prefix("sqlite ")
    }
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
pub(super) fn datastore(line: &str, is_lost: bool) -> Datastore {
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
