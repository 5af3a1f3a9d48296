//! One k3s server lives through its faults: with etcd, and with SQLite as k3s installs itself.

use super::k3s::{BROUGHT, KUBECTL};
use super::rehearsal::{Ran, Rehearsal};
use super::servers::{Brought, is_discovered, is_maintained};
use rrecover::lab::{Layout, Spec};

slow!(
    a_server_with_etcd_comes_back_from_its_own_snapshot,
    a_server_with_sqlite_comes_back_from_its_backup
);

const CONFIG: &str = "/etc/rancher/k3s/config.yaml";
const DB: &str = "/var/lib/rancher/k3s/server/db";
const WEBHOOK: &str = r#"k3s kubectl create -f - <<'END'
{"apiVersion": "admissionregistration.k8s.io/v1", "kind": "ValidatingWebhookConfiguration", "metadata": {"name": "dead"},
 "webhooks": [{"name": "dead.example.org", "admissionReviewVersions": ["v1"], "sideEffects": "None", "clientConfig": {"url": "https://127.0.0.1:9"},
  "rules": [{"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["configmaps"]}]}]}
END
while k3s kubectl create configmap try --dry-run=server; do sleep 1; done"#;

/// Boots a server, runs `setup` on it, and waits until it is a ready node with one object.
async fn server(tag: &str, setup: &str) -> Rehearsal {
    let lab = Rehearsal::with(tag, Spec { etcd: 1, layout: Layout::K3s, ..Spec::new("") }).await;
    let ready = "until k3s kubectl get nodes | grep -w Ready; do sleep 1; done";
    // etcd answers before the first start has finished, which must not be interrupted.
    on(&lab, &format!("systemctl start k3s; {setup}\n{KUBECTL} create configmap kept && {ready}"))
        .await;
    is_discovered(&lab).says("Kubernetes is healthy");
    lab
}

async fn on(lab: &Rehearsal, script: &str) -> String {
    lab.exec("node1", script).await.unwrap()
}

fn typed(lab: &Rehearsal, line: &str) -> Ran {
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

    let damage =
        format!("mv {CONFIG}.old {CONFIG}; yes | head -c 32768 1<>{DB}/etcd/member/snap/db");
    follow(&lab, &crashes_after(&lab, &damage).await).await;
    lab.assert_keys("node1").await;
}

async fn a_server_with_sqlite_comes_back_from_its_backup() {
    let unit = "sed -i /cluster-init/d /etc/systemd/system/k3s.service; systemctl daemon-reload";
    let mut lab = server("k3s-sqlite", &format!("systemctl stop k3s; {unit}; rm -r {DB}")).await;
    let store = lab.directory().join("store");
    typed(&lab, &format!("backup init {} --identity backup.key", store.display())).exits(0);
    typed(&lab, "backup create").exits(0);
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

    on(&lab, &format!("systemctl stop k3s; rm {DB}/state.db")).await;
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
