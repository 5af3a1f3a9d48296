//! What a plan needs is checked before its first change, and a run that fails all the same says what is down.

use super::rehearsal::{ALL, Rehearsal};

ci!(all_that_is_missing_is_refused_together_and_nothing_changes);
slow!(what_kubernetes_and_its_certificates_need_is_refused_too);
slow!(a_bootstrap_is_refused_without_binaries_in_the_backup_or_tar_on_the_host);

/// A host, a script that takes a need away there, and what the refusal says.
type Case = (&'static str, &'static str, &'static str);

const NEEDS: [Case; 10] = [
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

/// Those that cannot be taken away together with the others.
const MORE_NEEDS: [Case; 2] = [
    (
        "node1",
        "unit=/etc/systemd/system/etcd.service; hide $unit; ln -s /dev/null $unit; systemctl daemon-reload",
        "node1: the unit `etcd` is masked",
    ),
    ("node1", "hide /etc/etcd.env", "node1: etcd has no configuration"),
];

/// Both add what reverts them to `/run/revert`.
const TAKE_AWAY: &str = r#"set -e
hide() { mv "$1" "$1.hidden"; echo "mv $1.hidden $1" >>/run/revert; }
freeze() { mount --rbind "$1" "$1"; mount -o remount,bind,ro "$1"; echo "umount -l $1" >>/run/revert; }
"#;

/// Takes needs away, sees the command refused for each of them without a change on any host, and gives them back.
async fn assert_refused(lab: &Rehearsal, command: &[&str], cases: &[Case]) {
    for (host, script, _) in cases {
        lab.exec(host, &format!("{TAKE_AWAY}{script}")).await.unwrap();
    }
    let before = lab.listing(&ALL).await;
    let refused = lab.rrecover(command).exits(3).says("nothing was changed");
    cases.iter().fold(refused, |refused, (_, _, said)| refused.says(said));
    assert_eq!(lab.listing(&ALL).await, before);
    let revert =
        "touch /run/revert; tac /run/revert | sh -e && rm /run/revert && systemctl daemon-reload";
    for host in ALL {
        lab.exec(host, revert).await.unwrap();
    }
}

async fn all_that_is_missing_is_refused_together_and_nothing_changes() {
    let mut lab = Rehearsal::three("needs", crate::NEWEST).await;
    lab.lose(&ALL[1..]).await;
    let recover = ["play", "recover-control-plane", "--yes"];
    assert_refused(&lab, &recover, &MORE_NEEDS).await;
    assert_refused(&lab, &recover, &NEEDS).await;
    lab.exec("node1", "sed -i /^ETCD_WAL_DIR/d /etc/etcd.env").await.unwrap();

    // A stand-in for a step that fails after etcd was stopped.
    let mv = r#"printf '#!/bin/sh\n[ "$1" != /var/lib/etcd ] && exec /usr/bin/mv "$@"\n' >/usr/local/bin/mv; chmod 755 /usr/local/bin/mv"#;
    lab.exec("node1", mv).await.unwrap();
    lab.recover(&[]).exits(2).says(
        "etcd ran on node1 before this run, and is down now: run `systemctl enable --now etcd`",
    );
    lab.exec("node1", "rm /usr/local/bin/mv").await.unwrap();
    lab.recover(&[]).exits(0);
    lab.assert_keys("node3").await;
}

/// The steps of Kubernetes, after a decision that a lab of etcd can give. None of them is run.
const STEPS: &str = "- decide: recover-control-plane
- hosts: node2
  gather_facts: false
  become: true
  tasks:
    - kube_install: {from: node1, node: node2}
    - kubeadm: {state: joined, node: node2, control_plane: true, api_host: node1, api_server: 'node1:6443'}
    - peer_copy: {from: node1, path: /srv/copied}
    - certificate_renewal: {paths: [/srv/renewed/one.crt], authorities: {node3: [/srv/ca.crt]}}
- hosts: node1
  gather_facts: false
  become: true
  tasks:
    - kube_certificates: {state: renewed, days: 30, node: node1, ca_host: node1}
    - host_addresses: {addresses: {198.51.100.1: 198.51.100.2}}
    - cross_sign: {src: /srv/new.crt, ca: /srv/ca.crt, dest: /srv/crossed/new.crt}
";

/// A stand-in for a control plane without swap, whose certificate expires tomorrow.
const CONTROL_PLANE: &str = r"set -e
mkdir -p /etc/kubernetes/ssl /etc/kubernetes/manifests /opt/cni/bin /srv/crossed; cd /etc/kubernetes/ssl
touch ca.crt ca.key sa.pub sa.key front-proxy-ca.crt front-proxy-ca.key /opt/cni/bin/bridge /srv/copied
echo '{apiVersion: v1, kind: Pod, metadata: {name: kube-apiserver},
  spec: {containers: [{name: a, image: a, command: [a, --client-ca-file=/etc/kubernetes/ssl/ca.crt]}]}}' >../manifests/kube-apiserver.yaml
openssl req -x509 -newkey rsa:2048 -nodes -days 1 -subj /CN=kube-apiserver -keyout apiserver.key -out apiserver.crt
cp /bin/true /usr/local/bin/kubeadm
systemd-run --unit kubelet sleep infinity
";

/// A stand-in for `/proc/swaps`, whose first line is a header: a container cannot swap by itself.
const NO_SWAP: &str = "seq 1 >/run/swaps; mount --bind /run/swaps /proc/swaps";

const KUBERNETES_NEEDS: [Case; 13] = [
    ("node1", "hide /srv/copied", "node1: /srv/copied is missing"),
    ("node1", "hide /usr/bin/tar", "node1: `tar` is not installed"),
    ("node1", "hide /usr/local/bin/kubeadm", "node1: `kubeadm` is not installed"),
    ("node1", "hide /etc/kubernetes/ssl/sa.key", "ssl/sa.key, which is missing on node1"),
    ("node1", "freeze /etc/kubernetes/ssl", "node1: /etc/kubernetes/ssl is read-only"),
    ("node1", "freeze /srv/crossed", "node1: /srv/crossed is read-only"),
    ("node2", "hide /usr/sbin/conntrack", "node2: `conntrack` is not installed"),
    ("node2", "seq 2 >/run/swaps; echo 'seq 1 >/run/swaps' >>/run/revert", "node2: swap is on"),
    ("node2", "freeze /opt", "node2: /opt is read-only"),
    ("node2", "mkdir /etc/kubernetes; freeze /etc/kubernetes", "node2: /etc/kubernetes is read"),
    ("node2", "mkdir /var/lib/kubelet; freeze /var/lib/kubelet", "node2: /var/lib/kubelet is read"),
    ("node2", "mkdir /srv/renewed; freeze /srv/renewed", "node2: /srv/renewed is read-only"),
    ("node3", "hide /usr/bin/openssl", "node3: `openssl` is not installed"),
];

async fn what_kubernetes_and_its_certificates_need_is_refused_too() {
    let mut lab = Rehearsal::three("kube-needs", crate::NEWEST).await;
    lab.lose(&["node2"]).await;
    lab.exec("node1", CONTROL_PLANE).await.unwrap();
    for host in ["node1", "node2"] {
        lab.exec(host, NO_SWAP).await.unwrap();
    }
    let directory = tempfile::tempdir().unwrap();
    let playbook = directory.path().join("steps.yml").display().to_string();
    std::fs::write(&playbook, STEPS).unwrap();
    assert_refused(&lab, &["play", &playbook, "--yes"], &KUBERNETES_NEEDS).await;
    // What `kube_install` copies, node2 does not need to have.
    lab.rrecover(&["plan", &playbook]).exits(0);
}

async fn a_bootstrap_is_refused_without_binaries_in_the_backup_or_tar_on_the_host() {
    let mut lab = Rehearsal::three("no-binaries", crate::NEWEST).await;
    let store = tempfile::tempdir().unwrap();
    let small = format!("backup={}", lab.back_up("etcd,control-plane", store.path()).display());
    let whole = lab.lose_all_but_a_backup().await;
    let bootstrap = |backup| ["play", "bootstrap-from-backup", "--yes", "-e", backup];
    let no_binaries = ("node1", "", "the backup has no binaries");
    assert_refused(&lab, &bootstrap(&small), &[no_binaries]).await;
    let no_tar = ("node1", "hide /usr/bin/tar", "node1: `tar` is not installed");
    assert_refused(&lab, &bootstrap(&whole), &[no_tar]).await;
}
