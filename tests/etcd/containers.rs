//! Containers that no kubelet starts come back as they were, on a real Docker.

use crate::support::{eventually, sent};
use rrecover_backup::{Host, commands};
use rrecover_ssh::LocalConnection;
use serde_json::Value;
use std::process::Command;
use std::sync::Arc;

/// A container of this machine and its image, gone when the test ends.
struct Container(String);

impl Drop for Container {
    fn drop(&mut self) {
        for arguments in [["rm", "-f", &self.0], ["rmi", "-f", &self.0]] {
            let _ = Command::new("docker").args(arguments).output();
        }
    }
}

fn sh(script: &str) -> String {
    let output = Command::new("sh").args(["-ec", script]).output().unwrap();
    assert!(output.status.success(), "{script}\n{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

/// What it was made with; what Docker has found out itself is left out.
fn definition(name: &str) -> Value {
    let mut found: Value = serde_json::from_str(&sh(&format!("docker inspect {name}"))).unwrap();
    // Their order changes from start to start.
    found[0]["Config"]["Env"].as_array_mut().unwrap().sort_by_key(Value::to_string);
    serde_json::json!([found[0]["Config"].take(), found[0]["HostConfig"].take(), found[0]["Image"]])
}

#[tokio::test]
async fn containers_are_started_anew_as_they_were() {
    let container = Container(format!("rrecover-test-{}", std::process::id()));
    let name = &container.0;
    sh(&format!(
        "tar -chC / bin/busybox $(ldd /bin/busybox | grep -o '/[^ ]*' | sed 's,^/,,') | docker import - {name}
         docker run --detach --name={name} --hostname=member --user=0:0 --workdir=/bin \\
            --env='A=b c' --env=\"B=it's\" --label=io.rancher.rke.container.name=etcd --label='x=y z' \\
            --volume=/etc/hostname:/etc/name:ro --mount=type=bind,source=/etc/hosts,target=/etc/others,readonly \\
            --tmpfs=/scratch:size=64k --device=/dev/null:/dev/nothing --sysctl=net.ipv4.ip_forward=1 \\
            --cap-add=NET_ADMIN --security-opt=label=disable --pid=host \\
            --restart=on-failure:3 --ulimit=nofile=100:200 --publish=127.0.0.1::2379 --log-opt=max-size=1m \\
            --add-host=peer:127.0.0.9 --entrypoint=/bin/busybox {name} sh -c 'PATH=/bin; echo \"$A\"; exec busybox sleep 600'"
    ));
    let before = definition(name);

    let here = Host { connection: Arc::new(LocalConnection::new("localhost")), run_as: None };
    let saved = sent(async |into| here.containers(into).await).await;
    // There may be others on this machine.
    let mut all: Vec<Value> = serde_json::from_slice(&saved).unwrap();
    all.retain(|one| one["Name"] == format!("/{name}"));
    let script = commands(&serde_json::to_vec(&all).unwrap()).unwrap();

    sh(&format!("docker rm -f {name}"));
    sh(&script);
    assert_eq!(definition(name), before, "{script}");
    eventually("it does what it did", || {
        (sh(&format!("docker logs {name}")) == "b c\n").then_some(())
    });
}

#[test]
fn a_container_that_goes_while_it_is_asked_for_is_left_out() {
    let directory = tempfile::tempdir().unwrap();
    let [gone, stays] =
        ["gone", "stays"].map(|it| format!("rrecover-test-{it}-{}", std::process::id()));
    let _containers = [Container(gone.clone()), Container(stays.clone())];
    for name in [&gone, &stays] {
        sh(&format!(
            "tar -c -T /dev/null | docker import - {name} && docker create --name={name} {name} x"
        ));
    }
    let docker = directory.path().join("docker");
    let real = sh("command -v docker");
    let script = format!(
        "#!/bin/sh\n[ \"$1\" != inspect ] || {0} rm {gone} >/dev/null\nexec {0} \"$@\"\n",
        real.trim()
    );
    std::fs::write(&docker, script).unwrap();
    sh(&format!("chmod +x {}", docker.display()));

    let path = format!("{}:{}", directory.path().display(), std::env::var("PATH").unwrap());
    let output = Command::new("sh")
        .args(["-c", include_str!("../../crates/backup/src/host_containers.sh")])
        .env("PATH", path)
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let found: Vec<Value> = serde_json::from_slice(&output.stdout).unwrap();
    let names: Vec<_> = found.iter().map(|one| one["Name"].as_str().unwrap()).collect();
    assert!(names.contains(&format!("/{stays}").as_str()), "{names:?}");
    assert!(!names.contains(&format!("/{gone}").as_str()), "{names:?}");
}
