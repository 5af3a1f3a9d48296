//! What the build of 1b431c5 left behind: exported playbooks, events that programs read, and a lock, marks and old data
//! on a host (tests/released).

use super::on_one_version;
use super::rehearsal::Rehearsal;
use rrecover_lab::EtcdVersion;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

on_one_version!(an_exported_playbook_recovers_a_host_that_an_old_run_has_marked);

/// A run's events as `KEYS TYPE`, of the same recovery with the same playbook.
const EVENTS: &str = include_str!("../fixtures/released/1b431c5/events.txt");

/// Who holds a host.
const LOCK: &str = include_str!("../fixtures/released/1b431c5/host/lock");

/// The run that restored the member, whose old data is beside the new.
const RUN: &str = include_str!("../fixtures/released/1b431c5/host/run");

/// The record of that restore.
const RESTORED: &str = include_str!("../fixtures/released/1b431c5/host/restored");

/// The mark of a host that joined.
const JOINED: &str = include_str!("../fixtures/released/1b431c5/host/joined");

/// The types that each key has; names of hosts and the like count as one.
fn shape<'t>(events: impl Iterator<Item = &'t str>) -> BTreeMap<String, BTreeSet<String>> {
    fn add(at: &str, value: &Value, found: &mut BTreeMap<String, BTreeSet<String>>) {
        let kind = match value {
            Value::Null => "null",
            Value::Bool(_) => "boolean",
            Value::Number(_) => "number",
            Value::String(_) => "string",
            Value::Array(_) => "list",
            Value::Object(_) => "mapping",
        };
        found.entry(at.to_owned()).or_default().insert(kind.to_owned());
        let is_name = |key: &str| key.chars().all(|c| c.is_ascii_lowercase() || c == '_');
        match value {
            Value::Array(items) => {
                for item in items {
                    add(&format!("{at}[]"), item, found);
                }
            }
            Value::Object(entries) => {
                for (key, value) in entries {
                    let key = if is_name(key) { key } else { "*" };
                    add(&format!("{at}.{key}"), value, found);
                }
            }
            _ => {}
        }
    }
    let mut found = BTreeMap::new();
    for line in events {
        let event: Value = serde_json::from_str(line).unwrap();
        add(event["event"].as_str().unwrap(), &event, &mut found);
    }
    found
}

/// Leaves on node1 what an old run would have.
async fn mark(lab: &Rehearsal) {
    let run = RUN.trim();
    let script = format!(
        "umask 077; mkdir -p /var/lib/rrecover/restored /var/lib/etcd.rrecover-{run}; cd /var/lib/rrecover\n\
         cat >lock <<'END'\n{}\nEND\ncat >joined <<'END'\n{}\nEND\ncat >restored/k8s_etcd-rr-{run} <<'END'\n{}\nEND",
        LOCK.trim(),
        JOINED.trim(),
        RESTORED.trim()
    );
    lab.exec("node1", &script).await.unwrap();
}

async fn an_exported_playbook_recovers_a_host_that_an_old_run_has_marked(version: EtcdVersion) {
    let mut lab = Rehearsal::three("released", version).await;
    let revision = lab.revision("node1").await;
    lab.replace("node2").await.unwrap();
    lab.replace("node3").await.unwrap();
    lab.groups(&["node1", "node2", "node3"], &["node2", "node3"]);

    mark(&lab).await;
    let diagnosed = lab.rrecover(&["diagnose", "--output", "json"]).exits(0);
    let seen: Value = serde_json::from_str(&diagnosed.stdout).unwrap();
    let (etcd, run) = (&seen["status"]["hosts"]["node1"]["etcd"], RUN.trim());
    assert_eq!(etcd["restored"]["token"], format!("k8s_etcd-rr-{run}"));
    assert_eq!(etcd["recovered_by"].as_str(), JOINED.split_whitespace().next());
    assert_eq!(etcd["leftovers"][0]["path"], format!("/var/lib/etcd.rrecover-{run}"));
    lab.exec("node1", "rm -r /var/lib/rrecover/joined /var/lib/rrecover/restored").await.unwrap();

    let directory =
        Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures/released/1b431c5/playbooks");
    let playbook = directory.join("recover-control-plane.yml").display().to_string();
    let play = ["play", &playbook, "--yes", "--output", "json"];
    lab.rrecover(&play).exits(3).says("`node1` is locked by run");
    let ran = lab.rrecover(&[&play[..], &["--take-over"]].concat()).exits(0);
    lab.assert_cluster(&["node1", "node2", "node3"]).await;
    lab.assert_keys("node3").await;
    assert!(lab.revision("node1").await >= revision);

    let now = shape(ran.stdout.lines());
    let is_there = |line: &&str| {
        let (key, old) = line.split_once(' ').unwrap();
        now.get(key).is_some_and(|types| {
            old == "null" || types.contains(old) || types.iter().all(|one| one == "null")
        })
    };
    let gone: Vec<&str> = EVENTS.lines().filter(|line| !is_there(line)).collect();
    assert!(gone.is_empty(), "{gone:#?}");
}
