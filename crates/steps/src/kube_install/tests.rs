//! Runs the step's scripts on this machine. dnf and a read-only /usr are stand-ins.

use crate::testing::task;
use rrecover_probe::parts::SAVED_PARTS;
use rrecover_testing::etcd::context;
use serde_json::json;
use std::path::Path;
use std::process::Command;

/// Runs a script in a directory whose executables come first in `PATH`, and returns its output.
fn shell(directory: &Path, script: &str) -> String {
    let path = format!("{}:{}", directory.display(), std::env::var("PATH").unwrap());
    let output = Command::new("sh")
        .args(["-c", script])
        .env("PATH", path)
        .current_dir(directory)
        .output()
        .unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

/// Writes a backup's archive of binaries with this list, and with the files that `more` creates in `optional`.
fn archive(directory: &Path, list: &str, more: &str) -> std::path::PathBuf {
    let parts = directory.join(SAVED_PARTS);
    std::fs::create_dir_all(parts.join("optional")).unwrap();
    std::fs::write(parts.join("list"), list).unwrap();
    shell(
        directory,
        &format!("(cd {SAVED_PARTS}/optional && {more}) && tar -cf programs.tar {SAVED_PARTS}"),
    );
    directory.join("programs.tar")
}

#[tokio::test]
async fn a_binary_that_needs_a_newer_glibc_is_refused_before_any_change() {
    let directory = tempfile::tempdir().unwrap();
    let at = directory.path().display();
    let list = format!(
        "program\t/usr/bin/containerd\nglibc\t2.999\t/usr/bin/containerd\ndirectory\t{at}/new\n"
    );
    let install = async |list: &str, trial: bool| {
        let args = json!({"archive": archive(directory.path(), list, ":"), "trial": trial});
        task(&context("node4", directory.path()), "kube_install", args).await
    };
    for trial in [true, false] {
        let error = install(&list, trial).await.unwrap_err().to_string();
        assert!(error.contains("containerd needs glibc 2.999, and the host has 2."), "{error}");
    }
    // A service of the endpoint does not keep the data from coming back.
    let optional =
        format!("{list}optional\t/usr/bin/containerd\n").replace("containerd", "balancer");
    install(&optional, true).await.unwrap();
    assert!(!directory.path().join("new").exists());
    install(&optional, false).await.unwrap();
    assert!(directory.path().join("new").exists());
}

#[tokio::test]
async fn only_the_libraries_and_tools_that_a_host_lacks_come_from_the_backup() {
    let directory = tempfile::tempdir().unwrap();
    let at = directory.path().display();
    std::fs::write(directory.path().join("curl"), "own").unwrap();
    let list = format!(
        "program\t{at}/haproxy\nprogram\t{at}/curl\noptional\t{at}/curl\n\
         library\t{at}/libsaved.so.1\t{at}/haproxy\nlibrary\t{at}/libunused.so.1\t{at}/curl\n"
    );
    let files = format!(
        "mkdir -p .{at} && for it in curl libsaved.so.1 libunused.so.1; do echo saved >.{at}/$it; done"
    );
    let args = json!({"archive": archive(directory.path(), &list, &files)});
    let context = context("node1", directory.path());
    assert!(task(&context, "kube_install", args.clone()).await.unwrap().changed);
    assert_eq!(shell(directory.path(), "cat curl lib*.so.1"), "ownsaved\n");
    assert!(!task(&context, "kube_install", args).await.unwrap().changed);
}

#[tokio::test]
async fn a_library_needs_an_existing_directory_unless_it_is_relative_to_its_binary() {
    let directory = tempfile::tempdir().unwrap();
    let at = directory.path().display();
    let install = async |place: &str| {
        let list = format!(
            "program\t{at}/crio/conmon\nlibrary\t{at}/{place}/libsaved.so.1\t{at}/crio/conmon\n"
        );
        let files = format!("mkdir -p .{at}/{place} && echo saved >.{at}/{place}/libsaved.so.1");
        let args = json!({"archive": archive(directory.path(), &list, &files)});
        task(&context("node1", directory.path()), "kube_install", args).await
    };
    let error = install("lib64").await.unwrap_err().to_string();
    assert!(error.contains("lib64/libsaved.so.1 is missing"), "{error}");
    for place in ["crio", "crio/private", "crio/../lib"] {
        install(place).await.unwrap();
        assert_eq!(shell(directory.path(), &format!("cat {place}/libsaved.so.1")), "saved\n");
    }
}

#[tokio::test]
async fn a_configuration_file_that_the_peer_has_deleted_is_moved_aside() {
    let directory = tempfile::tempdir().unwrap();
    let (path, state) = (directory.path().join("config.toml"), directory.path().join("state"));
    std::fs::write(&path, "disabled_plugins = ['cri']").unwrap();
    let archive = archive(directory.path(), &format!("deleted\t{}\n", path.display()), ":");
    let args = json!({"archive": archive, "remote_dir": state});
    task(&context("node1", directory.path()), "kube_install", args).await.unwrap();
    assert!(
        !path.exists()
            && Path::new(&format!("{}/01RUN/replaced{}", state.display(), path.display())).exists()
    );
}

/// A stand-in for dnf and rpm, whose repository has only `kubelet`.
const DNF: &str = r"cat >dnf <<'END'
#!/bin/sh
case $* in
*repoquery*kubelet-*) echo kubelet ;;
*repoquery* | *makecache) ;;
*containerd*) exit 1 ;;
*--downloadonly*) ;;
*' install kubelet-0:1.30.3-1') echo 0:1.30.3-1 >installed ;;
*'versionlock add kubelet') echo kubelet >locked ;;
*) exit 1 ;;
esac
END
printf '#!/bin/sh\ncase $* in *kubelet) [ -s installed ] && { [ $1 = --quiet ] || cat installed; } ;; *) exit 1 ;; esac\n' >rpm
chmod +x dnf rpm
manager=dnf check=no held='kubelet containerd' log=$PWD/log
";

#[test]
fn dnf_installs_and_holds_the_packages_that_its_repositories_have() {
    let directory = tempfile::tempdir().unwrap();
    let run = |packages: &str, code: &str| {
        shell(
            directory.path(),
            &format!("{DNF}packages='{packages}'\n{}{code}", include_str!("packages.sh")),
        )
    };
    let both = "containerd 0:1.7.1-1\nkubelet 0:1.30.3-1";
    assert_eq!(run(both, "offered; [ ! -e installed ]"), "offered kubelet\n");
    assert_eq!(run("kubelet 0:1.30.3-1", "install_packages && cat locked"), "kubelet\n");
    assert_eq!(run(both, "offered"), "installed kubelet\n");
}

#[test]
fn a_host_with_a_read_only_usr_keeps_its_own_files() {
    let directory = tempfile::tempdir().unwrap();
    let restore = format!(
        "work=$PWD/work check=no directory=$PWD/state/run only='' except=''\n{}\
         architecture() {{ :; }}\nneed_own_architecture() {{ :; }}\n{}",
        rrecover_shell::COMMON,
        include_str!("../restore_files/restore.sh")
    );
    std::fs::write(directory.path().join("restore"), restore).unwrap();
    let said = shell(
        directory.path(),
        r"mkdir -p work/tree/usr/bin && echo other >work/tree/usr/bin/env &&
        unshare -m sh -ec 'mount -o bind,ro /usr /usr; [ ! -w /usr/bin ]; sh restore'",
    );
    assert!(said.ends_with("kept /usr/bin/env\n"), "{said}");
}

#[test]
fn a_pod_network_that_comes_with_a_package_is_moved_aside() {
    let directory = tempfile::tempdir().unwrap();
    let install = "networks=net.d; mkdir net.d; : >net.d/own; unpack() { : >net.d/crio; }; install_packages; ls net.d";
    let script = format!("{DNF}packages='cri-o 1'\n{}{install}", include_str!("packages.sh"));
    assert_eq!(shell(directory.path(), &script), "own\n");
}
