//! One k3s server lives through its faults: with etcd, and with SQLite as k3s installs itself.

use super::k3s::{BROUGHT, KUBECTL};
use super::rehearsal::{Ran, Rehearsal};
use super::servers::{Brought, is_discovered, is_maintained};
use rrecover_lab::{Flavour, Spec};

slow!(
    a_server_with_etcd_comes_back_from_its_own_snapshot,
    a_server_with_sqlite_comes_back_from_its_backup,
    a_server_with_sqlite_is_not_harmed,
    an_empty_start_is_not_saved_and_encrypted_data_needs_its_setting,
    a_restore_of_sqlite_is_undone_and_survives_a_new_installation,
);

pub(crate) const CONFIG: &str = "/etc/rancher/k3s/config.yaml";
pub(crate) const DB: &str = "/var/lib/rancher/k3s/server/db";
const WEBHOOK: &str = r#"k3s kubectl create -f - <<'END'
{"apiVersion": "admissionregistration.k8s.io/v1", "kind": "ValidatingWebhookConfiguration", "metadata": {"name": "dead"},
 "webhooks": [{"name": "dead.example.org", "admissionReviewVersions": ["v1"], "sideEffects": "None", "clientConfig": {"url": "https://127.0.0.1:9"},
  "rules": [{"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["configmaps"]}]}]}
END
while k3s kubectl create configmap try --dry-run=server; do sleep 1; done"#;

/// Boots a server, runs `setup` on it, and waits until it is a ready node with one object.
pub(crate) async fn server(tag: &str, setup: &str) -> Rehearsal {
    let lab = Rehearsal::with(tag, Spec { etcd: 1, flavour: Flavour::K3s, ..Spec::new("") }).await;
    let ready = "until k3s kubectl get nodes | grep -w Ready; do sleep 1; done";
    // etcd answers before the first start has finished, which must not be interrupted.
    on(&lab, &format!("systemctl start k3s; {setup}\n{KUBECTL} create configmap kept && {ready}"))
        .await;
    is_discovered(&lab).says("Kubernetes is healthy");
    lab
}

pub(crate) async fn on(lab: &Rehearsal, script: &str) -> String {
    lab.exec("node1", script).await.unwrap()
}

pub(crate) fn typed(lab: &Rehearsal, line: &str) -> Ran {
    lab.here(&line.split(' ').chain(["-i", "found.ini"]).collect::<Vec<_>>())
}

/// Damages the stopped server, waits until it has exited or rejected its database, and returns the critical diagnosis.
async fn crashes_after(lab: &Rehearsal, damage: &str) -> Ran {
    let exited = "until systemctl show -p NRestarts k3s | grep '=[1-9]' || journalctl -u k3s -n 200 --since=-3s | grep -qE '(invalid|ping) database'; do sleep 1; done";
    on(lab, &format!("systemctl stop k3s; {damage}; systemctl start --no-block k3s; {exited}"))
        .await;
    typed(lab, "diagnose --exit-code").exits(11)
}

/// Types the first command that a diagnosis advises, and expects the old object back.
async fn follow(lab: &Rehearsal, diagnosis: &Ran) {
    let (_, next) = diagnosis.stdout.split_once("next: ").unwrap();
    let command = next.split_once("rrecover ").unwrap().1.split(['`', '\n']).next().unwrap();
    lab.here(&command.split(' ').chain(["--yes"]).collect::<Vec<_>>()).exits(0).says("VERIFIED");
    on(lab, "systemctl is-enabled k3s && k3s kubectl get configmap kept").await;
}

async fn a_server_with_etcd_comes_back_from_its_own_snapshot() {
    // After a restart, etcd's configuration no longer lists the members.
    let lab = server("k3s-one", "systemctl restart k3s").await;
    let store = tempfile::tempdir().unwrap();
    is_maintained(&lab, CONFIG, &lab.back_up("etcd,control-plane", store.path())).await;
    on(&lab, "k3s etcd-snapshot save --snapshot-compress").await;

    // k3s takes the key from its datastore, and issues the listener's certificate again.
    let (tls, key) =
        ("/var/lib/rancher/k3s/server/tls", "cksum /var/lib/rancher/k3s/server/tls/service.key");
    let (before, tear) =
        (on(&lab, key).await, format!("truncate -s 0 {tls}/service.key {tls}/dynamic-cert.json"));
    follow(&lab, &crashes_after(&lab, &tear).await.says("dynamic-cert.json")).await;
    assert_eq!(on(&lab, key).await, before);

    on(&lab, WEBHOOK).await;
    typed(&lab, "diagnose --exit-code")
        .exits(11)
        .says("the webhook dead.example.org rejects writes");

    let wrong = format!("sed -i.old 's/^token: .*/token: hunter2/' {CONFIG}");
    let diagnosis =
        crashes_after(&lab, &wrong).await.says("different token").says("next: correct the token");
    assert!(!diagnosis.stdout.contains("hunter2"));
    assert_eq!(diagnosis.stdout.matches("cause: ").count(), 1);
    assert!(!diagnosis.stdout.contains("mark-broken"), "no other member has the data");
    lab.recover(&[]).exits(3).says("different token");

    let damage = format!(
        "mv {CONFIG}.old {CONFIG}; yes | head -c 32768 1<>{DB}/etcd/member/snap/db; rm {DB}/etcd/member/wal/*"
    );
    follow(&lab, &crashes_after(&lab, &damage).await).await;
    lab.assert_keys("node1").await;
}

/// Boots a server with SQLite, and takes a backup with these tags.
pub(crate) async fn backed_up_sqlite(tag: &str, tags: &str) -> Rehearsal {
    let unit = "sed -i /cluster-init/d /etc/systemd/system/k3s.service; systemctl daemon-reload";
    let lab = server(tag, &format!("systemctl stop k3s; {unit}; rm -r {DB}")).await;
    let store = lab.directory().join("store");
    typed(&lab, &format!("backup init {} --identity backup.key", store.display())).exits(0);
    typed(&lab, &format!("backup create --tags {tags}")).exits(0);
    lab
}

async fn a_server_with_sqlite_comes_back_from_its_backup() {
    let mut lab = backed_up_sqlite("k3s-sqlite", "etcd,control-plane,programs").await;
    typed(&lab, "backup verify --identity backup.key")
        .exits(0)
        .says("SQLite finds the database intact");
    typed(&lab, "backup follow").exits(3);
    let from_backup = |lab: &Rehearsal, playbook: &str| {
        typed(lab, &format!("play {playbook} -e backup=latest --identity backup.key --yes"))
            .exits(0)
            .says("VERIFIED");
    };

    // An intact database is newer than the backup, so only a rollback replaces it.
    on(&lab, "k3s kubectl create configmap later && systemctl disable --now k3s").await;
    from_backup(&lab, "recover-control-plane");
    on(&lab, "k3s kubectl get configmap later").await;
    from_backup(&lab, "restore-cluster-state");
    on(
        &lab,
        &format!(
            "! k3s kubectl get configmap later && grep -rq default/later {DB}/state.db.rrecover-*"
        ),
    )
    .await;

    let diagnosis = crashes_after(
        &lab,
        &format!("rm -f {DB}/state.db-wal; yes | head -c 32768 1<>{DB}/state.db"),
    )
    .await;
    typed(&lab, "backup create").exits(3).says("is damaged");
    follow(&lab, &diagnosis).await;

    on(&lab, &format!("systemctl stop k3s; rm -f {DB}/state.db {DB}/state.db-*")).await;
    lab.recover(&[]).exits(3).says("state.db is missing");

    let external =
        format!("echo 'datastore-endpoint: postgres://k3s:hunter2@127.0.0.1:9/k3s' >>{CONFIG}");
    let diagnosis =
        crashes_after(&lab, &external).await.says("PostgreSQL, which rrecover leaves alone");
    assert!(!diagnosis.stdout.contains("hunter2"));

    Brought::from(&lab, "node1", &BROUGHT).replace(&mut lab, "node1").await;
    from_backup(&lab, "bootstrap-from-backup");
    on(&lab, "systemctl is-enabled k3s && k3s kubectl get configmap kept && k3s kubectl create configmap new").await;
}

/// A controller logs the policy's message, which is SQLite's error for a damaged file.
const FALSE_ALARM: &str = r#"k3s kubectl create -f - <<'END'
{"apiVersion": "admissionregistration.k8s.io/v1", "kind": "ValidatingAdmissionPolicy", "metadata": {"name": "a"}, "spec": {
 "matchConstraints": {"resourceRules": [{"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["configmaps"]}]},
 "validations": [{"expression": "request.namespace != 'noisy'", "message": "database disk image is malformed"}]}}
{"apiVersion": "admissionregistration.k8s.io/v1", "kind": "ValidatingAdmissionPolicyBinding", "metadata": {"name": "a"},
 "spec": {"policyName": "a", "validationActions": ["Deny"]}}
END
k3s kubectl create namespace noisy
until journalctl -u k3s -o cat | grep -q '^E.*image is malformed'; do k3s kubectl -n noisy delete configmap --all; sleep 1; done"#;
const ROLL_BACK: &str = "play restore-cluster-state -e backup=latest --identity backup.key --yes";

async fn a_server_with_sqlite_is_not_harmed() {
    let lab = backed_up_sqlite("k3s-unharmed", "etcd,control-plane").await;
    let has_later = async || lab.exec("node1", "k3s kubectl get configmap later").await.is_ok();
    on(&lab, &format!("k3s kubectl create configmap later && {FALSE_ALARM}")).await;
    typed(&lab, "play recover-control-plane -e backup=latest --identity backup.key --yes").exits(0);
    assert!(has_later().await, "a line in the log is no damage");

    on(&lab, &format!("rm {DB}/state.db")).await;
    typed(&lab, ROLL_BACK).exits(3).says("only the running server still has it");
    follow(&lab, &typed(&lab, "diagnose --exit-code").exits(11)).await;
    assert!(has_later().await, "the open file has the newest data");

    let rotate = format!(
        "k3s token rotate --token of-this-lab --new-token the-next-word
        sed -i.old 's/^token: .*/token: the-next-word/' {CONFIG} && systemctl restart k3s"
    );
    on(&lab, &rotate).await;
    typed(&lab, ROLL_BACK).exits(3).says("another token");
    typed(&lab, &format!("{ROLL_BACK} -e rr_repair=token")).exits(6).says("works again");
    assert!(has_later().await, "without the check of the token, the rollback has saved the server");
    typed(&lab, "undo --yes").exits(3).says("put the earlier database back itself");

    // The rollback has just restarted the server, and a file that is changed as a process starts counts as read.
    let age = "ps -o etimes= -p $(systemctl show -p MainPID --value k3s)";
    on(&lab, &format!("until [ $({age}) -gt 5 ]; do sleep 0.3; done")).await;
    on(&lab, &format!("cp {CONFIG} {CONFIG}.new; cp {CONFIG}.old {CONFIG}")).await;
    typed(&lab, ROLL_BACK).exits(3).says("has not read yet");
    typed(&lab, &format!("{ROLL_BACK} -e rr_repair={CONFIG}")).exits(0).says("VERIFIED");
    assert!(!has_later().await);
}

async fn a_restore_of_sqlite_is_undone_and_survives_a_new_installation() {
    let lab = backed_up_sqlite("k3s-undone", "etcd,control-plane").await;
    let has_later = async || lab.exec("node1", "k3s kubectl get configmap later").await.is_ok();
    let seen =
        on(&lab, "k3s kubectl create configmap later -o jsonpath={.metadata.resourceVersion}")
            .await;
    typed(&lab, ROLL_BACK).exits(0).says("VERIFIED");
    let watch = format!(
        "k3s kubectl get --raw '/api/v1/configmaps?watch=1&resourceVersion={seen}&timeoutSeconds=5'"
    );
    assert!(
        on(&lab, &watch).await.contains("too old resource version"),
        "a client has to list again"
    );
    typed(&lab, "undo --yes").exits(0).says("VERIFIED");
    assert!(has_later().await);
    typed(&lab, "undo --yes").exits(0);
    assert!(!has_later().await, "the second undo reverts the first");

    on(
        &lab,
        &format!(
            "systemctl stop k3s; rm -r {DB}/../../agent/*.crt $(dirname {DB}); systemctl start k3s"
        ),
    )
    .await;
    typed(&lab, ROLL_BACK).exits(3).says("rr_other_cluster=found");
    typed(&lab, &format!("{ROLL_BACK} -e rr_other_cluster=found")).exits(0).says("VERIFIED");
    on(&lab, "k3s kubectl get configmap kept").await;
}

async fn an_empty_start_is_not_saved_and_encrypted_data_needs_its_setting() {
    let lab = backed_up_sqlite("k3s-empty", "etcd,control-plane").await;
    let anew =
        |edit: &str| format!("systemctl stop k3s; rm {DB}/state.db*; {edit}; systemctl start k3s");
    on(&lab, &anew(&format!("echo 'secrets-encryption: true' >>{CONFIG}"))).await;
    on(&lab, "k3s kubectl create secret generic kept").await;
    typed(&lab, "backup create --tags etcd,control-plane").exits(0);
    on(
        &lab,
        &anew(&format!(
            "sed -i /secrets-encryption/d {CONFIG}; touch -d yesterday {DB}/../cred/ipsec.psk"
        )),
    )
    .await;
    typed(&lab, "backup create --tags etcd").exits(3).says("the cluster is empty");
    typed(&lab, ROLL_BACK).exits(3).says("has encryption turned off");
    on(&lab, &format!("echo 'secrets-encryption: true' >>{CONFIG}")).await;
    typed(&lab, &format!("{ROLL_BACK} -e rr_repair={CONFIG}")).exits(0).says("VERIFIED");
    on(&lab, "k3s kubectl get secret kept").await;
}
