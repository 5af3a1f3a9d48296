//! Many hosts behind one bastion, and faulty ones among them. `RRECOVER_TEST_HOSTS=10000` says how many.
//!
//! The servers are ours: thousands of the real ones need more memory than this machine has, and don't misbehave on
//! request. Tasks run in a real shell.

#![expect(clippy::print_stdout, reason = "a test that fails says where, and how much it took")]

mod fleet;
mod server;

use fleet::{Fleet, TASKS};
use rrecover_testing::virtual_host::VirtualHost;
use serde_json::json;
use server::kind;
use std::sync::Arc;

/// What a run takes before it knows any host, in MiB.
const BASE: usize = 24;

/// Of a hundred hosts one is dead and one hangs.
fn many() -> Vec<String> {
    let count = std::env::var("RRECOVER_TEST_HOSTS").map_or(300, |hosts| hosts.parse().unwrap());
    let name = |number: usize| match number % 100 {
        7 => format!("dead{number}"),
        8 => format!("hanging{number}"),
        _ => format!("healthy{number}"),
    };
    (0..count).map(name).collect()
}

#[tokio::test]
async fn of_many_hosts_some_are_dead_and_some_hang() {
    let hosts = many();
    let healthy: Vec<String> =
        hosts.iter().filter(|host| kind(host) == "healthy").cloned().collect();
    let alone = Fleet::new(&healthy, None).await.play().await;
    assert_eq!(alone.code, 0);
    let fleet = Fleet::new(&hosts, None).await;
    let ran = fleet.play().await;
    // The run doesn't know what became of those that hang.
    assert_eq!(ran.code, 5);
    assert!(ran.mebibytes < BASE + hosts.len(), "{} MiB", ran.mebibytes);
    let results = ran.results();
    for host in &hosts {
        let (status, done) = match kind(host) {
            "dead" => ("unreachable", 0),
            "hanging" => ("unknown", 0),
            _ => ("changed", TASKS),
        };
        assert_eq!(
            (results[host]["status"].as_str().unwrap(), fleet.done(host)),
            (status, done),
            "{}",
            results[host]
        );
    }
    let longest = |of: &str| {
        let results = results.iter().filter(|(host, _)| kind(host) == of);
        results
            .map(|(_, result)| result["duration_ms"].as_f64().unwrap() / 1000.0)
            .fold(0.0, f64::max)
    };
    println!(
        "result: {} hosts in {:.1} s and {} MiB, the healthy ones alone in {:.1} s; with timeouts of 20 s, dead ones end \
         after {:.1} s at most, hanging ones after {:.1} s with their login, and the others wait {:.1} s for them",
        hosts.len(),
        ran.seconds,
        ran.mebibytes,
        alone.seconds,
        longest("dead"),
        longest("hanging"),
        fleet.longest_wait()
    );
}

#[tokio::test]
async fn each_faulty_server_ends_as_what_it_is() {
    let faults = [
        ("dropping", "unknown", "connection was lost"),
        ("half-open", "unknown", ""),
        ("hanging", "unknown", ""),
        ("flooding", "failed", "exceeds 64 MiB"),
        ("dead", "unreachable", "no SSH key exchange"),
        ("reinstalled", "unreachable", "host key"),
        ("late", "changed", ""),
        ("one-session", "changed", ""),
    ];
    let fleet = Fleet::new(&faults.map(|(host, ..)| host.to_owned()), None).await;
    let results = fleet.play().await.results();
    for (host, status, reason) in faults {
        let result = &results[host];
        assert!(
            result["status"] == status && result["msg"].to_string().contains(reason),
            "{result}"
        );
        assert_eq!(fleet.done(host), if status == "changed" { TASKS } else { 0 }, "{host}");
    }
}

#[tokio::test]
async fn more_hosts_are_reached_directly_than_files_may_be_open_at_first() {
    let hosts: Vec<String> = (0..300).map(|number| format!("healthy{number}")).collect();
    let fleet = Fleet::new(&hosts, None).await;
    fleet.without_bastion();
    assert_eq!(fleet.play().await.code, 0);
    assert!(hosts.iter().all(|host| fleet.done(host) == TASKS));
}

/// Hosts print what the scripts for looking would: running these takes a tenth of a second each.
#[tokio::test]
async fn each_of_many_nodes_is_diagnosed() {
    let hosts = many();
    let node = |host: &String| {
        let ready = if kind(host) == "dead" { "Unknown" } else { "True" };
        json!({"metadata": {"name": host}, "status": {"conditions": [{"type": "Ready", "status": ready}]}})
    };
    let nodes = json!({"items": hosts.iter().map(node).collect::<Vec<_>>()});
    let api = format!("[+]ping ok\n<end> 200\n{{}}\n<end> 200\n{nodes}\n<end> 200");
    let answer = move |host: &str, script: &str| {
        let mut node = VirtualHost::default()
            .unit("kubelet", "ActiveState=active")
            .file("/etc/kubernetes/kubelet.conf", "server: https://localhost:6443");
        if host == "healthy0" {
            let identity = "certificate-authority: a\nclient-certificate: b\nclient-key: c";
            let files = [
                "/etc/kubernetes/manifests/kube-apiserver.old",
                "/usr/local/bin/kubectl",
                "/usr/local/bin/curl",
            ];
            node = files
                .iter()
                .fold(node, |node, path| node.file(path, ""))
                .file("/etc/kubernetes/admin.conf", identity);
        }
        node.answer(script, |line| line.contains("/readyz").then(|| api.clone()))
    };
    let ran = Fleet::new(&hosts, Some(Arc::new(answer))).await.run(&["diagnose"]).await;
    assert!(
        ran.code == 0 && ran.mebibytes < BASE + hosts.len(),
        "{}, {} MiB",
        ran.code,
        ran.mebibytes
    );
    let said: serde_json::Value = serde_json::from_str(&ran.events).unwrap();
    for (at, host) in hosts.iter().enumerate() {
        let verdict = match kind(host) {
            "dead" => "host_down",
            "hanging" => "denied",
            _ => "healthy",
        };
        let finding = &said["kubernetes"]["findings"][at];
        assert!(finding["host"] == *host && finding["verdict"] == verdict, "{host}: {finding}");
    }
    println!("result: {} nodes in {:.1} s and {} MiB", hosts.len(), ran.seconds, ran.mebibytes);
}
