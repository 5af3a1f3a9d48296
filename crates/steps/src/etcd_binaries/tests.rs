//! Tests where a stopped etcd pod's binaries come from, with a real containerd and Docker, and CRI-O's real storage.

use crate::testing::task;
use rrecover_ssh::LocalConnection;
use rrecover_state::paths::EtcdPaths;
use rrecover_testing::containerd::{Containerd, Registry};
use rrecover_testing::etcd::{Elsewhere, context, programs};
use rrecover_testing::{completed, write_script};
use serde_json::json;
use std::path::Path;
use std::process::Command;
use std::sync::Arc;

const IMAGE: &str = "registry.test/etcd:3.5.9-0";

/// Pulls an image like upstream's, with stand-ins for the binaries that print their version.
fn with_image(registry: &Registry) -> Containerd {
    let file = |name| {
        (
            format!("usr/local/bin/{name}"),
            format!("#!/bin/sh\necho '{name} Version: 3.5.9' # {}\n", std::process::id()),
        )
    };
    let files = ["etcd", "etcdctl", "etcdutl"].map(file);
    let files: Vec<_> = files.iter().map(|(path, text)| (&**path, text.as_bytes())).collect();
    registry.push_index("etcd", "3.5.9-0", &files);
    let containerd = Containerd::start(registry);
    containerd.sh(&format!("pull 60 {IMAGE}"));
    containerd
}

/// Runs a script on a host in `place` whose etcd pod is not running, and whose own `etcd` is of this version.
fn on_host(place: &Path, installed: &str, script: &str) -> String {
    let at = |name: &str| place.join(name).display().to_string();
    let _ = (std::fs::create_dir(at("manifests")), std::fs::create_dir(at("bin")));
    std::fs::write(at("manifests/etcd.yaml"), format!("image: {IMAGE}\n")).unwrap();
    write_script(at("bin/etcd"), &format!("#!/bin/sh\necho 'etcd Version: {installed}'\n"));
    let paths = EtcdPaths {
        manifest: at("manifests/etcd.yaml"),
        bin_dir: at("bin"),
        ..EtcdPaths::default()
    };
    let (host, declared) = (LocalConnection::new(at("")), paths.clone());
    let layout = completed(async move { rrecover_probe::layout(&host, None, &declared).await });
    let located = rrecover_shell::for_etcd(&layout.unwrap(), &paths, "node1")
        .replace("/var/lib/rrecover", &at("kept"));
    let mut shell = Command::new("sh");
    shell.args([
        "-c",
        &format!(
            "set -eu\n{located}runtime=containerd\nexport CONTAINERD_ADDRESS={}\n{script}",
            at("socket")
        ),
    ]);
    let output = shell.current_dir(place).output().unwrap();
    assert!(output.status.success(), "{script}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

const VERSIONS: &str = "has_etcd && etcd && etcdctl && etcdutl";
const OF_IMAGE: &str = "etcd Version: 3.5.9\netcdctl Version: 3.5.9\netcdutl Version: 3.5.9\n";

#[test]
fn the_binaries_come_out_of_an_image_with_a_layer_for_each() {
    let registry = Registry::start();
    let containerd = with_image(&registry);
    registry.clear();
    let place = containerd.directory.path();
    let says = |script: &str| on_host(place, "3.4.1", script);
    let state = "ctr -n k8s.io leases list; ctr -n k8s.io snapshots list | grep -e View || :";
    let before = containerd.sh(state);

    assert_eq!(says("find_etcd_image; has_etcd || echo none"), "none\n");
    assert!(!place.join("kept").exists(), "a probe writes nothing");
    assert_eq!(says("send_programs | tar -tf - | sort"), "./\n./etcd\n./etcdctl\n./etcdutl\n");
    assert_eq!(says(&format!("supply_programs; {VERSIONS}")), OF_IMAGE);
    assert_eq!(containerd.sh(state), before);

    // The copy outlasts the image.
    containerd.sh(&format!("ctr -n k8s.io images rm {IMAGE}"));
    assert_eq!(says(&format!("! find_etcd_image; {VERSIONS}")), OF_IMAGE);
}

/// The stand-in for `ctr` behaves as that of containerd 2.3, whose daemon mounts the image in another namespace.
#[test]
fn the_binaries_come_out_of_an_image_that_the_daemon_mounts() {
    let containerd = with_image(&Registry::start());
    let place = containerd.directory.path();
    std::fs::create_dir(place.join("stand-in")).unwrap();
    write_script(place.join("stand-in/ctr"), "#!/bin/sh\nexec unshare -m \"$real\" \"$@\"\n");
    let script = "real=$(command -v ctr) PATH=$PWD/stand-in:$PATH; export real; supply_programs";
    assert_eq!(on_host(place, "3.4.1", &format!("{script}; {VERSIONS}")), OF_IMAGE);
}

#[test]
fn the_binaries_come_out_of_the_storage_of_cri_o() {
    let containerd = with_image(&Registry::start());
    let place = containerd.directory.path();
    let storage = format!(
        "[storage]\ndriver = \"vfs\"\nrunroot = \"{0}/run\"\ngraphroot = \"{0}/graph\"\n",
        place.display()
    );
    std::fs::write(place.join("storage.conf"), storage).unwrap();
    containerd.sh(&format!("save {IMAGE} >image.tar"));
    let script = format!(
        "export CONTAINERS_STORAGE_CONF=$PWD/storage.conf; runtime=crio
        skopeo --insecure-policy copy -q docker-archive:image.tar containers-storage:{IMAGE}
        supply_programs; {VERSIONS}"
    );
    assert_eq!(on_host(place, "3.4.1", &script), OF_IMAGE);
}

#[test]
fn the_binaries_come_out_of_an_image_of_docker() {
    let containerd = with_image(&Registry::start());
    // Tests that run side by side share Docker, which refuses to remove an image of which a container is left.
    let own = format!("{IMAGE}-{}", std::process::id());
    containerd.sh(&format!("ctr_images tag {IMAGE} {own} && save {own} >image.tar"));
    let script = format!(
        "runtime=docker etcd_image={own}; docker load -q -i image.tar >&2
        supply_programs; docker rmi {own} >&2; {VERSIONS}"
    );
    assert_eq!(on_host(containerd.directory.path(), "3.4.1", &script), OF_IMAGE);
}

#[test]
fn without_the_image_the_hosts_own_etcd_of_the_same_minor_version_counts() {
    let directory = tempfile::tempdir().unwrap();
    for (installed, has) in [("3.5.30", "yes\n"), ("3.6.0", "no\n")] {
        let script = "supply_programs; if has_etcd; then echo yes; else echo no; fi";
        assert_eq!(on_host(directory.path(), installed, script), has);
    }
}

#[tokio::test]
async fn a_host_without_the_image_gets_the_binaries_from_a_backup() {
    let directory = tempfile::tempdir().unwrap();
    let at = |name: &str| directory.path().join(name).display().to_string();
    on_host(directory.path(), "3.4.1", "rm bin/etcd");
    for (version, name) in [("3.4", "old.tar"), ("3.5", "programs.tar")] {
        let mut tar = Command::new("tar");
        assert!(
            tar.args(["-chf", &at(name), "-C"])
                .arg(programs(version))
                .arg(".")
                .status()
                .unwrap()
                .success()
        );
    }
    let mut context = context("node1", directory.path());
    let host = Elsewhere::new(Path::new("/var/lib/rrecover"), at("kept").as_ref());
    context.connection = Arc::new(host.then(Path::new("/etc/kubernetes"), directory.path()));
    let args = |archives: &[&str]| {
        let archives: Vec<_> = archives.iter().map(|name| at(name)).collect();
        json!({"version": "3.5.9", "archives": archives})
    };

    let refused = task(&context, "etcd_binaries", args(&["old.tar"])).await.unwrap_err();
    assert!(refused.to_string().contains("no binaries of etcd 3.5"), "{refused}");
    let both = args(&["old.tar", "programs.tar"]);
    assert!(task(&context, "etcd_binaries", both.clone()).await.unwrap().changed);
    assert!(Path::new(&at("kept/etcd/etcdutl")).exists());
    assert!(!task(&context, "etcd_binaries", both).await.unwrap().changed);
}
