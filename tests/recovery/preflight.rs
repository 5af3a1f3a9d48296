//! What a plan needs is checked before its first change, and a run that fails all the same says what is down.

use super::rehearsal::{ALL, Rehearsal};

/// A host, a script that takes a need away there, and what the refusal says.
const NEEDS: [(&str, &str, &str); 10] = [
    ("node1", "hide /usr/bin/openssl", "node1: `openssl` is not installed"),
    ("node1", "hide /usr/bin/cksum", "node1: `cksum` is not installed"),
    (
        "node1",
        "cp -a /var/lib/etcd/member/wal /srv/log; mount --bind /srv/log /srv/log; echo ETCD_WAL_DIR=/srv/log >>/etc/etcd.env",
        "node1: /srv/log (ETCD_WAL_DIR) is a mount point",
    ),
    ("node1", "freeze /etc/etcd.env", "node1: /etc/etcd.env is read-only"),
    (
        "node1",
        "mkdir -p /var/lib/rrecover; freeze /var/lib/rrecover",
        "node1: /var/lib/rrecover is read-only",
    ),
    (
        "node1",
        "hide /etc/systemd/system/etcd.service; systemctl daemon-reload",
        "node1: there is no unit `etcd`",
    ),
    ("node2", "hide /usr/bin/openssl", "node2: `openssl` is not installed"),
    ("node2", "freeze /usr/local/bin", "node2: /usr/local/bin is read-only"),
    ("node2", "freeze /etc/ssl", "node2: /etc/ssl is read-only"),
    ("node3", "freeze /etc", "node3: /etc is read-only"),
];

/// Both add what reverts them to `/run/revert`.
const TAKE_AWAY: &str = r#"set -e
hide() { mv "$1" "$1.hidden"; echo "mv $1.hidden $1" >>/run/revert; }
freeze() { mount --rbind "$1" "$1"; mount -o remount,bind,ro "$1"; echo "umount -l $1" >>/run/revert; }
"#;

#[tokio::test]
async fn all_that_is_missing_is_refused_together_and_nothing_changes() {
    let mut lab = Rehearsal::three("needs", crate::NEWEST).await;
    lab.lose(&ALL[1..]).await;
    for (host, script, _) in NEEDS {
        lab.exec(host, &format!("{TAKE_AWAY}{script}")).await.unwrap();
    }
    let before = lab.listing(&ALL).await;
    let refused = lab.recover(&[]).exits(3).says("nothing was changed");
    NEEDS.iter().fold(refused, |refused, (_, _, said)| refused.says(said));
    assert_eq!(lab.listing(&ALL).await, before);
    for host in ALL {
        lab.exec(host, "sh -e /run/revert; systemctl daemon-reload").await.unwrap();
    }
    lab.exec("node1", "sed -i /^ETCD_WAL_DIR/d /etc/etcd.env").await.unwrap();

    // A stand-in for a step that fails after etcd was stopped.
    let mv = r#"printf '#!/bin/sh\n[ "$1" != /var/lib/etcd ] && exec /usr/bin/mv "$@"\n' >/usr/local/bin/mv; chmod 755 /usr/local/bin/mv"#;
    lab.exec("node1", mv).await.unwrap();
    lab.recover(&[])
        .exits(2)
        .says("etcd ran on node1 before this run, and is down now: `systemctl enable --now etcd`");
    lab.exec("node1", "rm /usr/local/bin/mv").await.unwrap();
    lab.recover(&[]).exits(0);
    lab.assert_keys("node3").await;
}
