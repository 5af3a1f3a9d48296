//! Clusters that look healthier, or sicker, than they are.

use super::keys::Keys;
use super::on_one_version;
use super::rehearsal::{ALL, Rehearsal};
use rrecover_lab::{EtcdVersion, Spec};
use serde_json::Value;

on_one_version!(
    archives_pass_a_terminal_and_an_incomplete_backup_fails,
    a_leader_with_other_values_is_rebuilt
);
on_one_version!(
    slow: of_two_members_that_differ_the_operator_chooses,
    writes_and_compactions_raise_no_alarm,
    members_behind_firewalls_are_not_called_down,
    a_write_ahead_log_named_by_a_flag_is_found,
    slow_hosts_are_waited_for_and_what_hangs_is_unknown,
);

fn diagnosed(lab: &Rehearsal, more: &[&str]) -> Value {
    let ran = lab.rrecover(&[&["diagnose", "--output", "json"], more].concat()).exits(0);
    serde_json::from_str(&ran.stdout).unwrap()
}

/// Changes a value in the member's database. Its revision and its applied index stay the same.
async fn change_a_value(lab: &Rehearsal, host: &str) {
    let script = "systemctl stop etcd; db=/var/lib/etcd/member/snap/db
        for at in $(grep -abo value-7 $db | cut -d: -f1); do
            printf X | dd of=$db bs=1 seek=$at conv=notrunc status=none
        done; systemctl start etcd";
    lab.exec(host, script).await.unwrap();
    lab.wait_for_quorum(host).await;
}

async fn a_leader_with_other_values_is_rebuilt(version: EtcdVersion) {
    let lab = Rehearsal::three("differs", version).await;
    change_a_value(&lab, "node1").await;
    let id =
        diagnosed(&lab, &[])["status"]["hosts"]["node1"]["etcd"]["own_view"]["Ok"]["member_id"]
            .clone();
    for host in ["node2", "node3"] {
        // Only the leader accepts it.
        let _ = lab.etcdctl(host, &format!("move-leader {:x}", id.as_u64().unwrap())).await;
    }
    let seen = diagnosed(&lab, &[]);
    assert_eq!(seen["diagnosis"]["leader"], "node1");
    assert_eq!(seen["severity"], "critical");
    lab.rrecover(&["diagnose"]).says("the etcd data on node1 differs");

    lab.recover(&[]).exits(0);
    lab.assert_cluster(&ALL).await;
    lab.assert_keys("node1").await;
}

async fn of_two_members_that_differ_the_operator_chooses(version: EtcdVersion) {
    let spec = Spec { etcd: 2, etcd_version: version, ..Spec::new("") };
    let mut lab = Rehearsal::with("undecided", spec).await;
    change_a_value(&lab, "node1").await;
    // etcdctl has to find it, too.
    for host in &ALL[..2] {
        let forbid =
            "echo 'AllowTcpForwarding no' >/etc/ssh/sshd_config.d/00.conf; systemctl reload ssh";
        lab.exec(host, forbid).await.unwrap();
    }
    lab.recover(&[]).exits(3).says("no majority").says("mark-broken node1");

    lab.groups(&ALL[..2], &["node1"]);
    lab.recover(&[]).exits(0);
    lab.assert_cluster(&ALL[..2]).await;
    lab.assert_keys("node1").await;
}

async fn writes_and_compactions_raise_no_alarm(version: EtcdVersion) {
    let lab = Rehearsal::three("written", version).await;
    let load = r#"set -a; . /etc/etcd.env; ETCDCTL_API=3
        while :; do etcdctl put /load value; done &
        while :; do etcdctl del /load; done &
        while :; do
            etcdctl compact "$(etcdctl put /other value -w fields | sed -n 's/"Revision" : //p')"; sleep 1
        done"#;
    let start =
        format!("cat >/root/load <<'END'\n{load}\nEND\nsystemd-run --unit load sh /root/load");
    lab.exec("node1", &start).await.unwrap();
    let before = lab.revision("node1").await;
    for _ in 0..15 {
        let seen = diagnosed(&lab, &[]);
        assert_eq!(seen["diagnosis"]["verdict"], "ok", "{}", seen["diagnosis"]);
    }
    lab.recover(&[]).exits(0);
    assert!(lab.revision("node1").await > before + 15, "the load has run");

    // Compacted up to the current revision, as `maintain-etcd` leaves it.
    lab.exec("node1", "systemctl stop load").await.unwrap();
    lab.etcdctl("node1", "put /last value").await.unwrap();
    lab.etcdctl("node1", &format!("compact {}", lab.revision("node1").await)).await.unwrap();
    lab.rrecover(&["diagnose"]).says("all is well");
}

async fn members_behind_firewalls_are_not_called_down(version: EtcdVersion) {
    let lab = Rehearsal::three("walled", version).await;
    let close = "systemctl stop etcd; iptables -A INPUT ! -i lo -p tcp --dport 2380 -j REJECT";
    let start = "systemctl start --no-block etcd; until ss -ltn | grep -q :2380; do sleep 1; done";
    for script in [close, start] {
        for host in ALL {
            lab.exec(host, script).await.unwrap();
        }
    }
    let ran = lab.rrecover(&["diagnose"]).says(":2380").says("firewall");
    assert!(!ran.stdout.contains("etcd is down"), "{}", ran.stdout);
}

async fn a_write_ahead_log_named_by_a_flag_is_found(version: EtcdVersion) {
    let lab = Rehearsal::three("wal", version).await;
    let script = "set -e; systemctl stop etcd; mv /var/lib/etcd/member/wal /var/lib/etcd-log
        sed -i '/^ExecStart=/s,$, --wal-dir /var/lib/etcd-log,' /etc/systemd/system/etcd.service
        systemctl daemon-reload";
    lab.exec("node1", script).await.unwrap();
    lab.rrecover(&["diagnose"]).says("etcd is down on node1");
    lab.recover(&[]).exits(0);
    lab.assert_keys("node1").await;

    for host in &ALL[1..] {
        lab.exec(host, "systemctl stop etcd; rm -r /var/lib/etcd/member").await.unwrap();
    }
    lab.rrecover(&["diagnose"]).says("there is data on node1");
    lab.recover(&[]).exits(0);
    lab.assert_keys("node2").await;
    lab.exec("node1", "ls /var/lib/etcd-log/*.wal /var/lib/etcd.rrecover-*/member/wal/*.wal")
        .await
        .unwrap();
}

/// A stand-in for load: `program` sleeps before it runs.
async fn delay(lab: &Rehearsal, host: &str, program: &str, seconds: u32) {
    let script = format!(
        "printf '#!/bin/sh\\nsleep {seconds}; exec /usr/bin/{program} \"$@\"\\n' >/usr/local/bin/{program}
         chmod 755 /usr/local/bin/{program}"
    );
    lab.exec(host, &script).await.unwrap();
}

async fn slow_hosts_are_waited_for_and_what_hangs_is_unknown(version: EtcdVersion) {
    let lab = Rehearsal::three("slow", version).await;
    for host in ALL {
        delay(&lab, host, "systemctl", 4).await;
        delay(&lab, host, "df", 6).await;
    }
    lab.rrecover(&["diagnose"]).exits(0).says("is slow to answer").says("all is well");

    for host in ALL {
        lab.exec(host, "rm /usr/local/bin/systemctl").await.unwrap();
        delay(&lab, host, "df", 600).await;
    }
    let seen = diagnosed(&lab, &["--probe-timeout", "10"]);
    assert_eq!(seen["diagnosis"]["quorum"]["present"], true, "{seen}");
    assert_eq!(seen["status"]["hosts"]["node1"]["unanswered"][0], "df");
    assert_eq!(seen["severity"], "warning");

    for host in ALL {
        lab.exec(host, "systemctl stop etcd").await.unwrap();
    }
    let refused = lab.recover(&["--probe-timeout", "10"]).exits(3).says("in section `df`");
    assert!(!refused.stderr.contains("no data"), "{}", refused.stderr);
}

async fn archives_pass_a_terminal_and_an_incomplete_backup_fails(version: EtcdVersion) {
    let spec = Spec { etcd: 1, etcd_version: version, ..Spec::new("") };
    let lab = Rehearsal::with("incomplete", spec).await;
    lab.exec("node1", "echo 'Defaults requiretty, use_pty' >/etc/sudoers.d/tty").await.unwrap();
    let (keys, store) = (Keys::new(), tempfile::tempdir().unwrap());
    let file = |name: &str| keys.file(name).display().to_string();
    let place = ["--store", store.path().to_str().unwrap(), "--cluster", "prod"];
    let backup = |arguments: &[&str]| lab.rrecover(&[&["backup"], arguments, &place].concat());
    let list = || lab.here(&[&["backup", "list"], &place[..]].concat());
    let create =
        ["create", "--recipient", &keys.recipient("ours"), "--sign-with", &file("ours.ssh")];
    let opening = ["--signer", &file("ours.ssh.pub"), "--identity", &file("ours")];
    let verify = [&["verify", "--on", "node1"], &opening[..]].concat();
    backup(&create).exits(0);
    backup(&verify).exits(0);
    list().exits(0);
    backup(&[&["rehearse"], &opening[..]].concat()).exits(1).says("cannot be rehearsed here");
    backup(&[&["rehearse", "--on=node1", "-eansible_port=1"], &opening[..]].concat())
        .exits(6)
        .says("could not be rehearsed");

    lab.exec("node1", "ln -sf /bin/false /usr/bin/tar").await.unwrap();
    backup(&create).exits(2);
    list().exits(6).says("incomplete");
    backup(&verify).exits(6).says("is incomplete").says("the files of `node1`");
    backup(&[&["verify"], &opening[..2]].concat()).exits(6);
    backup(&[&["rehearse"], &opening[..]].concat()).exits(6).says("is incomplete");
}
