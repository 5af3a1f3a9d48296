//! Parses the output of `node_state.sh` and `node_containers.sh`: a process's own state, and who stopped a container.

use super::exits::{value, values};
use super::node::quoted;
use super::sections::Sections;
use crate::scrubber::redact_quote;
use indexmap::IndexMap;
use rrecover_state::kube::own_state::{Kind, RuntimeDatabase, StateFile, Stops};

pub(super) const SCRIPTS: &str =
    concat!(include_str!("node_state.sh"), include_str!("node_containers.sh"));

/// A file that matches the patterns of two kinds has the first.
pub(super) fn files(sections: &Sections<'_>) -> IndexMap<String, StateFile> {
    let (lines, mut all) = (sections.lines("state_files"), IndexMap::new());
    for (word, kind) in
        [("checkpoint", Kind::Checkpoint), ("stored", Kind::Stored), ("cache", Kind::Cache)]
    {
        for path in values(lines, word) {
            let is_torn = values(lines, "torn").any(|it| it == path);
            all.entry(path.to_owned()).or_insert(StateFile { kind, is_torn });
        }
    }
    all
}

pub(super) fn runtime_database(sections: &Sections<'_>) -> Option<RuntimeDatabase> {
    let field = |name| value(sections.lines("runtime_database"), name);
    Some(RuntimeDatabase {
        path: field("path")?.to_owned(),
        root: field("root")?.to_owned(),
        state: field("state")?.to_owned(),
        error: quoted(field("error")?)?,
        others: values(sections.lines("runtime_database"), "other").map(str::to_owned).collect(),
    })
}

pub(super) fn stops(sections: &Sections<'_>) -> IndexMap<String, Stops> {
    let lines = sections.lines("stops");
    let of_pod = |line: &str| {
        let [pod, count, last] = line.split(' ').collect::<Vec<_>>()[..] else { return None };
        let (answer, logged) = (format!("answer {pod}"), format!("logged {pod}"));
        let failure = values(lines, &answer).find_map(|it| match it.split_once(' ')? {
            ("000", url) => Some(format!("{url} does not answer")),
            (code, url) => code.starts_with(['4', '5']).then(|| format!("{url} returns {code}")),
        });
        let stops = Stops {
            count: count.parse().ok()?,
            has_last: last == "1",
            failure: failure.map(|it| redact_quote(&it)),
            logged: value(lines, &logged).map(|it| redact_quote(it.trim_matches('"'))),
        };
        Some((pod.to_owned(), stops))
    };
    values(lines, "stops").filter_map(of_pod).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fmt::Write as _;

    /// Runs `call` in a directory that `setup` has filled, where the journal has `log`.
    fn output(setup: &str, log: &str, call: &str) -> String {
        let directory = tempfile::tempdir().unwrap();
        std::fs::write(directory.path().join("log"), log).unwrap();
        let script = format!(
            "printf '#!/bin/sh\\ncat log' >journalctl; chmod +x journalctl; export PATH=$PWD:$PATH LC_ALL=C
            command_seconds=30 kubelet_root=.; section() {{ echo \"== $1\"; }}\n{setup}\n{SCRIPTS}{call}\nsection end"
        );
        let mut shell = std::process::Command::new("sh");
        let output = shell.args(["-c", &script]).current_dir(&directory).output().unwrap();
        assert_eq!(String::from_utf8_lossy(&output.stderr), "");
        String::from_utf8(output.stdout).unwrap()
    }

    #[test]
    fn a_file_is_torn_if_it_is_empty_has_a_nul_or_ends_early() {
        let setup = r#"printf '{"a":1}' >cpu_manager_state; printf '{"a":' >memory_manager_state; : >dra_manager_state
            printf '{"a":"\0\0"}' >actuated_pods_state; printf 'a\n-----END KEY-----\n' >a.key; echo a >b.key; echo a,b >passwd"#;
        let call = "section state_files; checkpoints; state_files cache *.key *.crt; state_files stored passwd";
        let all = files(&Sections::parse(&output(setup, "", call)).unwrap());
        let torn: Vec<_> = all.iter().filter(|(_, it)| it.is_torn).map(|it| it.0).collect();
        assert_eq!(
            torn,
            ["./dra_manager_state", "./memory_manager_state", "./actuated_pods_state", "b.key"]
        );
        assert_eq!(all.len(), 7);
    }

    #[test]
    fn a_database_is_blamed_only_for_an_error_of_its_library_in_the_last_start() {
        let blamed = |log: &str| {
            let setup = "mkdir io.containerd.metadata.v1.bolt io.containerd.snapshotter.v1.native
                touch io.containerd.metadata.v1.bolt/meta.db io.containerd.snapshotter.v1.native/metadata.db";
            let text = output(setup, log, "runtime_database . /run <log");
            let found = runtime_database(&Sections::parse(&text).unwrap());
            found.map_or_default(|it| it.path.rsplit('/').next().unwrap().to_owned())
        };
        let start = "time=\"1\" level=info msg=\"starting containerd\"\n";
        let booted = "time=\"1\" level=info msg=\"containerd successfully booted in 1s\"\n";
        let panic = format!("{start}panic: bad page\n\ngoroutine 1 [running]:\n");
        let torn = format!("{panic}go.etcd.io/bbolt.Open()\n");
        let invalid = "time=\"1\" level=warning msg=\"failed to load plugin io.containerd.metadata.v1.bolt\" error=\"invalid database\"";
        let lost = "level=error msg=\"RunPodSandbox failed\" error=\"parent snapshot sha256:1 does not exist\"\n";
        let works = "level=info msg=\"StartContainer for 1 returns successfully\"\n";
        for (log, file) in [
            (format!("{start}{booted}{}", lost.repeat(3)), "metadata.db"),
            (format!("{start}{booted}{lost}"), ""),
            (format!("{start}{booted}{}{works}", lost.repeat(3)), ""),
            (torn.clone(), "meta.db"),
            (format!("{torn}{start}"), "meta.db"),
            (format!("{start}{invalid}\n{booted}"), "meta.db"),
            (format!("{torn}containerd/snapshots/storage.Open()\n"), "metadata.db"),
            (format!("{torn}{start}{booted}"), ""),
            (format!("{panic}main.main()\ngoroutine 2 [sleep]:\ngo.etcd.io/bbolt.Open()\n"), ""),
        ] {
            assert_eq!(blamed(&log), file, "{log}");
        }
    }

    #[test]
    fn the_other_namespaces_of_containerd_are_listed_once() {
        let setup = "mkdir -p io.containerd.metadata.v1.bolt; touch io.containerd.metadata.v1.bolt/meta.db
            for one in ./k8s.io ./moby run/moby run/default; do mkdir -p ${one%/*}/io.containerd.runtime.v2.task/${one#*/}; done";
        let text = output(setup, "metadata: invalid database", "runtime_database . run <log");
        let found = runtime_database(&Sections::parse(&text).unwrap()).unwrap();
        assert_eq!(found.others, ["default", "moby"]);
    }

    #[test]
    fn the_sandbox_image_is_found_in_the_error_of_each_runtime() {
        for error in [
            r#"failed to get sandbox image \"r.test/pause:3.9\": failed to pull image \"r.test/pause:3.9\": no host"#,
            r#"failed to pull image \"r.test/pause:3.9\": failed to pull and unpack image: failed to resolve image: no host"#,
            r#"failed pulling image \"r.test/pause:3.9\": no host"#,
            "creating pod sandbox: initializing source docker://r.test/pause:3.9: no host",
        ] {
            let call = format!(
                "lacks() {{ echo \"$@\"; }}; missing_images 'CreatePodSandboxError: desc = {error}'"
            );
            assert_eq!(
                output("", "", &call),
                "lacks_sandbox r.test/pause:3.9\n== end\n",
                "{error}"
            );
        }
    }

    #[test]
    fn only_stops_in_a_row_and_in_one_sandbox_are_counted() {
        // Each container has its sandbox, and is stopped if a `!` follows.
        let counted = |containers: &str| {
            let mut log = String::new();
            for (id, one) in containers.split(' ').enumerate() {
                let sandbox = &one[..1];
                writeln!(log, r#"msg="CreateContainer within sandbox \"{sandbox}\" for &ContainerMetadata{{Name:etcd,Attempt:1,}} returns container id \"c{id}\"""#).unwrap();
                if one.ends_with('!') {
                    writeln!(log, r#"msg="StopContainer for \"c{id}\" with timeout 30 (s)""#)
                        .unwrap();
                }
            }
            let all = stops(&Sections::parse(&output("", &log, "stopped_containers")).unwrap());
            all.get("etcd").map(|it| (it.count, it.has_last))
        };
        assert_eq!(counted("a! a! a!"), Some((3, true)));
        assert_eq!(counted("a! a! a"), Some((2, false)));
        assert_eq!(counted("a! a a!"), Some((1, true)));
        assert_eq!(counted("a! a! b"), None);
    }
}
