//! Tests repairs of files on this machine, and that `kept_files` reverts them.

use super::regenerate::{for_host, for_node};
use crate::testing::task;
use rrecover_state::kube::adapt::without_flag;
use rrecover_state::repair::Regeneration;
use rrecover_testing::etcd::context;
use serde_json::{Value, json};
use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

/// Makes a repair, checks its effect with `repaired`, and undoes it.
async fn repair_and_undo(scratch: &Path, fix: Value, repaired: impl Fn()) {
    let (mut context, kept) = (context("here", scratch), scratch.join("kept"));
    let args = json!({"fix": fix, "remote_dir": kept});
    context.run_id = ulid::Ulid::generate().to_string();
    context.check = true;
    assert!(task(&context, "host_repair", args.clone()).await.unwrap().changed);
    assert!(!kept.exists(), "check mode writes nothing");
    context.check = false;
    task(&context, "host_repair", args).await.unwrap();
    repaired();
    let run = std::mem::replace(&mut context.run_id, "01UNDO".to_owned());
    task(&context, "kept_files", json!({"runs": [run], "remote_dir": kept})).await.unwrap();
}

#[tokio::test]
async fn a_file_is_moved_aside_and_back() {
    let scratch = tempfile::tempdir().unwrap();
    let path = scratch.path().join("it's a copy.bak");
    fs::write(&path, "copy").unwrap();
    let fix = json!({"kind": "move_aside", "path": path});
    repair_and_undo(scratch.path(), fix, || assert!(!path.exists())).await;
    assert_eq!(fs::read_to_string(&path).unwrap(), "copy");
}

#[tokio::test]
async fn a_copy_becomes_the_manifest_until_the_undo() {
    let scratch = tempfile::tempdir().unwrap();
    let files = ["etcd.yaml", "etcd.yaml.bak", "etcd.yaml~"].map(|it| scratch.path().join(it));
    for (file, text) in files.iter().zip(["edited", "running", "old"]) {
        fs::write(file, text).unwrap();
    }
    let texts = || files.clone().map(|it| fs::read_to_string(it).unwrap_or_default());
    let fix = json!({"kind": "use_manifest", "path": files[0], "from": files[1], "aside": [files[0], files[2]]});
    repair_and_undo(scratch.path(), fix, || assert_eq!(texts(), ["running", "", ""])).await;
    assert_eq!(texts(), ["edited", "running", "old"]);
}

#[test]
fn a_kubelet_configuration_gets_the_nodes_own_endpoint_and_resolver() {
    let own = |instance, resolved| {
        for_node("containerRuntimeEndpoint: ''", instance, "unix:///a", resolved).unwrap()
    };
    assert_eq!(own("", false), "containerRuntimeEndpoint: unix:///a\n");
    let crio = "containerRuntimeEndpoint: unix:///crio\n";
    assert_eq!(own(crio, true), format!("{crio}resolvConf: /run/systemd/resolve/resolv.conf\n"));
}

#[test]
fn kubeadm_gets_the_hosts_own_version_and_names() {
    let how = Regeneration {
        version: Some("v1.35.0".into()),
        names: vec!["b".into()],
        ..Regeneration::default()
    };
    let own = for_host("kubernetesVersion: v1.36.0\napiServer: {certSANs: [a]}", &how).unwrap();
    assert_eq!(own, "apiServer:\n  certSANs:\n  - b\n  - a\nkubernetesVersion: v1.35.0\n");
}

#[tokio::test]
async fn a_mode_is_corrected_and_reverted() {
    let scratch = tempfile::tempdir().unwrap();
    let path = scratch.path().join("kubelet");
    fs::write(&path, "#!/bin/sh").unwrap();
    fs::set_permissions(&path, fs::Permissions::from_mode(0o600)).unwrap();
    let mode = || fs::metadata(&path).unwrap().permissions().mode() & 0o777;
    let fix = json!({"kind": "permissions", "path": path, "owner": null});
    repair_and_undo(scratch.path(), fix, || assert_eq!(mode(), 0o755)).await;
    assert_eq!(mode(), 0o600);
}

#[tokio::test]
async fn a_lost_file_is_adapted_from_a_copy_and_removed_by_the_undo() {
    let scratch = tempfile::tempdir().unwrap();
    let (copy, path) = (scratch.path().join("copy"), scratch.path().join("config"));
    fs::write(&copy, "a=10.0.0.1 b=10.0.0.11\n").unwrap();
    let source = json!({"host": {"host": "here", "path": copy, "replace": {"10.0.0.1": "10.0.0.2"}, "with_key": false}});
    let fix = json!({"kind": "restore", "path": path, "source": source});
    let adapted = || assert_eq!(fs::read_to_string(&path).unwrap(), "a=10.0.0.2 b=10.0.0.11\n");
    repair_and_undo(scratch.path(), fix, adapted).await;
    assert!(!path.exists());
}

#[tokio::test]
async fn a_file_in_place_of_a_directory_is_moved_aside_and_back() {
    let scratch = tempfile::tempdir().unwrap();
    let [copy, directory, path] =
        ["copy", "pki", "pki/etcd/ca.crt"].map(|it| scratch.path().join(it));
    fs::write(&copy, "CA").and_then(|()| fs::write(&directory, "garbage")).unwrap();
    let source = json!({"host": {"host": "here", "path": copy, "replace": {}, "with_key": false}});
    let fix = json!({"kind": "restore", "path": path, "source": source});
    repair_and_undo(scratch.path(), fix, || assert_eq!(fs::read_to_string(&path).unwrap(), "CA"))
        .await;
    assert_eq!(fs::read_to_string(&directory).unwrap(), "garbage");
}

#[tokio::test]
async fn a_directory_replaces_a_file_until_the_undo() {
    let scratch = tempfile::tempdir().unwrap();
    let path = scratch.path().join("net.d");
    fs::write(&path, "garbage").unwrap();
    let fix = json!({"kind": "directory", "path": path});
    repair_and_undo(scratch.path(), fix, || fs::write(path.join("10.conf"), "{}").unwrap()).await;
    assert_eq!(fs::read_to_string(&path).unwrap(), "garbage");
}

#[tokio::test]
async fn the_diff_of_a_restored_file_is_shown_unless_it_has_a_secret() {
    let scratch = tempfile::tempdir().unwrap();
    let (copy, path) = (scratch.path().join("copy"), scratch.path().join("config"));
    let source = json!({"host": {"host": "here", "path": copy, "replace": {}, "with_key": false}});
    let args = json!({"fix": {"kind": "restore", "path": path, "source": source}});
    let mut context = context("here", scratch.path());
    (context.check, context.diff) = (true, true);
    for (text, is_shown) in [("port: 10250", true), ("client-key-data: a2V5", false)] {
        fs::write(&copy, format!("{text}\n")).unwrap();
        let diff = task(&context, "host_repair", args.clone()).await.unwrap().diff;
        assert_eq!(diff.contains(&format!("+{text}")), is_shown, "{diff}");
    }
}

#[test]
fn a_flag_is_removed_with_its_value_and_nothing_else() {
    for (before, after) in [
        ("ExecStart=/bin/kubelet --old $ARGS\n", "ExecStart=/bin/kubelet $ARGS\n"),
        ("ARGS=\"--old=cni --older=1\"", "ARGS=\" --older=1\""),
        ("ARGS=\"--new --old value --v=2\"", "ARGS=\"--new --v=2\""),
        ("ARGS=--not-old", "ARGS=--not-old"),
    ] {
        assert_eq!(without_flag(before, "old").unwrap(), after);
    }
}

#[tokio::test]
async fn a_rollback_reverts_one_repair_and_keeps_the_one_before_it() {
    let scratch = tempfile::tempdir().unwrap();
    let (context, path) = (context("here", scratch.path()), scratch.path().join("flags"));
    fs::write(&path, b"# Latin-1: \xe4\nARGS=--a --b --c").unwrap();
    let without = |flag: &str| json!({"kind": "remove_flag", "paths": [path], "flag": flag});
    for fix in [without("b"), without("c"), json!({"kind": "revert", "of": without("c")})] {
        let args = json!({"fix": fix, "remote_dir": scratch.path().join("kept")});
        task(&context, "host_repair", args).await.unwrap();
    }
    assert_eq!(fs::read(&path).unwrap(), b"# Latin-1: \xe4\nARGS=--a --c");
}

/// A script stands in for `systemctl`.
#[test]
fn the_databases_of_containerd_are_moved_aside_and_back() {
    let scratch = tempfile::tempdir().unwrap();
    let script = format!(
        "set -eu; printf '#!/bin/sh' >systemctl; chmod +x systemctl; PATH=$PWD:$PATH;
        {}{}
        write() {{ mkdir root/io.containerd.a; echo $1 >root/io.containerd.a/meta.db; }}
        mkdir root; write old; directory=$PWD/first; clear_runtime unit state $PWD/root
        write new; directory=$PWD/second; put_runtime_back $(cat first/runtime)
        cat root/io.containerd.a/meta.db root/rrecover-*/io.containerd.a/meta.db",
        rrecover_shell::COMMON,
        super::RUNTIME
    );
    let mut shell = std::process::Command::new("sh");
    let output = shell.args(["-c", &script]).current_dir(&scratch).output().unwrap();
    assert_eq!(String::from_utf8_lossy(&output.stdout), "old\nnew\n", "{output:?}");
}
