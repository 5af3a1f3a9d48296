//! The example units and those of `backup init` run under systemd, on a host that reaches etcd over SSH.

use crate::rehearsal::Rehearsal;
use rrecover_lab::Spec;
use std::path::Path;

slow!(an_ssh_failure_is_called_one, the_services_take_backups_over_ssh);

/// Returns a lab whose spare host `node2` has the binary, the examples, root's SSH files and a backup configuration.
async fn machine(tag: &str) -> Rehearsal {
    let lab = Rehearsal::with(
        tag,
        Spec { etcd: 1, spare: 1, etcd_version: crate::NEWEST, ..Spec::new("") },
    )
    .await;
    let (examples, inventory) =
        (Path::new(env!("CARGO_MANIFEST_DIR")).join("docs/examples/"), lab.inventory_path());
    for (from, to) in [
        (Path::new(env!("CARGO_BIN_EXE_rrecover")), "/usr/local/bin/"),
        (&examples, "/etc/systemd/system/"),
        (&lab.directory().join("known_hosts"), "/root/.ssh/"),
        (&lab.directory().join("key"), "/root/.ssh/"),
    ] {
        let arguments = format!("src={} dest={to} mode=0700", from.display());
        lab.here(&[
            "exec",
            "-b",
            "-i",
            inventory.to_str().unwrap(),
            "node2",
            "-m",
            "copy",
            "--",
            &arguments,
        ])
        .exits(0);
    }
    let address = &lab.host("node1").unwrap().address;
    let set_up = format!(
        "set -e; mkdir /etc/rrecover
         printf '%s\\n' 'User rrecover' 'IdentityFile ~/.ssh/key' >/root/.ssh/config
         printf '%s\\n' '[etcd]' 'node1 ansible_host={address}' >/etc/rrecover/inventory
         HOME=/root rrecover backup init /var/backups/store --cluster prod -i /etc/rrecover/inventory >/root/advice
         systemctl daemon-reload"
    );
    lab.exec("node2", &set_up).await.unwrap();
    lab
}

async fn the_services_take_backups_over_ssh() {
    let lab = machine("timers").await;
    let run = async |script: &str| lab.exec("node2", &format!("set -e; {script}")).await.unwrap();
    let backups = async || run("ls /var/backups/store/prod/*/manifest.json").await.lines().count();
    // A unit without `User=` has no HOME.
    run("systemd-run --wait --pipe rrecover backup create --tags etcd -i /etc/rrecover/inventory")
        .await;
    run("systemctl enable --now rrecover-backup.timer; systemctl start rrecover-backup.service")
        .await;
    assert_eq!(backups().await, 2);
    let recorded = "timeout 90 sh -c 'until rrecover backup list -i /etc/rrecover/inventory | grep \"revision [0-9]*)$\"; do sleep 1; done'";
    run(&format!("systemctl start rrecover-follow; {recorded}; systemctl start rrecover-diagnose; systemctl stop rrecover-follow")).await;
    let metrics = run("cat /var/lib/prometheus/node-exporter/*.prom").await;
    assert!(
        ["rrecover_follow_connected", "rrecover_recorded_changes_age"]
            .iter()
            .all(|it| metrics.contains(it)),
        "{metrics}"
    );

    run("rm -r /var/backups/store/prod; grep '^  sudo ' /root/advice | sh -e").await;
    run(&format!("{recorded}; systemctl is-enabled rrecover-backup-prod.timer; systemctl start rrecover-backup-prod")).await;
    assert_eq!(backups().await, 2);
}

async fn an_ssh_failure_is_called_one() {
    let lab = machine("timers-ssh").await;
    let create = ": >/root/.ssh/known_hosts; ! HOME=/root rrecover backup create -i /etc/rrecover/inventory 2>&1";
    let said = lab.exec("node2", create).await.unwrap();
    assert!(
        said.contains("no etcd host can be reached over SSH") && said.contains("host key"),
        "{said}"
    );
}
