//! The workloads of docs/examples take backups from inside the cluster.

use crate::keys::Keys;
use crate::rehearsal::Rehearsal;
use std::path::Path;
use std::process::Command;

const IMAGE: &str = "registry.example.com/rrecover:latest";

/// An image with nothing but the binary and what it is linked with.
fn image(directory: &Path) -> String {
    let (root, archive) = (directory.join("root"), directory.join("image.tar"));
    let program = env!("CARGO_BIN_EXE_rrecover");
    let (root, archive) = (root.display(), archive.display());
    let script = format!(
        "mkdir -p {root}/lib; cp {program} {root}/rrecover
         # Only the loader is found by its path. The image has no cache that names other directories of libraries.
         for one in $(ldd {program} | grep -o '/[^ ]*'); do cp -L --parents $one {root}; cp -L $one {root}/lib; done
         tar -C {root} -c . | docker import - {IMAGE}
         docker save {IMAGE} -o {archive}
         docker rmi {IMAGE}"
    );
    let output = Command::new("sh").args(["-ec", &script]).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    archive.to_string()
}

/// An example with directories of the worker as the store and the inventories, and with two clusters.
fn example(name: &str) -> String {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("docs/examples").join(name);
    let line = |line: &str| match line.trim_start().split_once(':') {
        Some(("volumeMounts", _)) => format!(
            "{line}\n{}  - {{ name: store, mountPath: /store }}",
            line.trim_end_matches("volumeMounts:")
        ),
        Some(("volumes", _)) => format!(
            "{line}\n{}  - {{ name: store, hostPath: {{ path: /srv }} }}",
            line.trim_end_matches("volumes:")
        ),
        _ => line.to_owned(),
    };
    let lines: Vec<String> = std::fs::read_to_string(path).unwrap().lines().map(line).collect();
    lines
        .join("\n")
        .replace("completions: 100", "completions: 2")
        .replace("persistentVolumeClaim: { claimName: clusters }", "hostPath: { path: /clusters }")
}

pub(crate) async fn a_cronjob_takes_a_backup(cluster: &Rehearsal) {
    let (keys, scratch) = (Keys::new(), tempfile::tempdir().unwrap());
    let archive = format!("archive={}", image(scratch.path()));
    let direct = cluster.direct_inventory_path().display().to_string();
    cluster
        .here(&["exec", "-i", &direct, "node2", "-m", "container_images", "--", &archive])
        .exits(0);

    // What the comments of the example say, with a directory of the worker as the store.
    let directory = cluster.directory().display().to_string();
    let direct = cluster.direct_inventory_path().display().to_string();
    let inventory = cluster.here(&["inventory", "--list", "--yaml", "-i", &direct]).exits(0).said;
    let files = scratch.path().join("files");
    std::fs::create_dir(&files).unwrap();
    std::fs::write(files.join("inventory.yml"), inventory.replace(&directory, "/files")).unwrap();
    std::fs::copy(cluster.directory().join("key"), files.join("id_ed25519")).unwrap();
    std::fs::copy(cluster.directory().join("known_hosts"), files.join("known_hosts")).unwrap();
    std::fs::copy(keys.file("ours.ssh"), files.join("signing")).unwrap();
    let environment = format!(
        "RECIPIENT={}\nRRECOVER_BACKUP_STORE=/store\nRRECOVER_BACKUP_CLUSTER=lab\n",
        keys.recipient("ours")
    );
    std::fs::write(scratch.path().join("backup.env"), environment).unwrap();
    for name in ["backup-cronjob.yml", "backup-many-job.yml", "follow-deployment.yml"] {
        std::fs::write(scratch.path().join(name), example(name)).unwrap();
    }
    let copy = format!("src={}/ dest=/root/example/ mode=0600", scratch.path().display());
    std::fs::remove_dir_all(scratch.path().join("root")).unwrap();
    cluster.here(&["exec", "-i", &direct, "node1", "-m", "copy", "--", &copy]).exits(0);

    for command in [
        "create namespace rrecover",
        "-n rrecover create secret generic backup --from-env-file=/root/example/backup.env",
        "-n rrecover create secret generic files --from-file=/root/example/files",
        "apply -f /root/example/backup-cronjob.yml",
        "-n rrecover create job --from=cronjob/backup once",
    ] {
        cluster.kubectl("node1", command).await.unwrap();
    }
    let wait = "-n rrecover wait --for=condition=complete --timeout=180s job/once";
    if let Err(error) = cluster.kubectl("node1", wait).await {
        let log = cluster.kubectl("node1", "-n rrecover logs job/once").await;
        panic!("{error}\n{log:?}");
    }
    let kept = cluster.on("node2", "ls /srv/lab/*/").await;
    assert!(kept.contains("manifest.json") && kept.contains("node1.etcd.db.zst.age"), "{kept}");

    cluster.kubectl("node1", "apply -f /root/example/follow-deployment.yml").await.unwrap();
    cluster
        .on("node2", "timeout 120 sh -c 'until ls /srv/lab/changes/*/*.segment; do sleep 1; done'")
        .await;
    cluster.kubectl("node1", "-n rrecover delete deployment follow").await.unwrap();

    a_job_backs_up_two_clusters(cluster, &files).await;
}

/// The lab stands for both clusters, with the inventory in `files`.
async fn a_job_backs_up_two_clusters(cluster: &Rehearsal, files: &Path) {
    let direct = cluster.direct_inventory_path().display().to_string();
    for number in 0..2 {
        let copy = format!("src={}/inventory.yml dest=/clusters/{number}/", files.display());
        cluster.on("node2", &format!("mkdir -p /clusters/{number}; echo RRECOVER_BACKUP_CLUSTER=shop-{number} >/clusters/{number}/rrecover-backup.cfg")).await;
        cluster.here(&["exec", "-i", &direct, "node2", "-m", "copy", "--", &copy]).exits(0);
    }
    for command in [
        r#"-n rrecover patch secret backup -p '{"data": {"RRECOVER_BACKUP_CLUSTER": null}}'"#,
        "apply -f /root/example/backup-many-job.yml",
        "-n rrecover wait --for=condition=complete --timeout=240s job/backup-many",
    ] {
        cluster.kubectl("node1", command).await.unwrap();
    }
    cluster.on("node2", "ls /srv/shop-0/*/manifest.json /srv/shop-1/*/manifest.json").await;
}
