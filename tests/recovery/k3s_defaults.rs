//! What k3s does without further options: a rollback, a new cluster's backup, a damaged database, and another `-c`.

use super::k3s::{BROUGHT, KUBECTL};
use super::k3s_single::{CONFIG, DB, backed_up_sqlite, on, server, typed};
use super::rehearsal::Rehearsal;
use super::servers::{Brought, a_snapshot_is_restored};
use rrecover_lab::{Flavour, Spec};

slow!(
    a_new_server_gets_its_own_name_in_the_file_that_a_flag_names,
    a_rollback_is_undone_and_a_new_cluster_is_not_saved,
    damage_that_sqlite_serves_is_found,
);

async fn a_rollback_is_undone_and_a_new_cluster_is_not_saved() {
    let lab = server("k3s-back", "").await;
    let store = tempfile::tempdir().unwrap();
    a_snapshot_is_restored(&lab, KUBECTL, &lab.back_up("etcd", store.path())).await;

    typed(&lab, &format!("backup init {}/own --identity backup.key", store.path().display()))
        .exits(0);
    typed(&lab, "backup create --tags etcd").exits(0);
    let anew = "systemctl stop k3s; rm -r /var/lib/rancher/k3s/server /var/lib/rancher/k3s/agent/*.*; systemctl start k3s";
    on(&lab, &format!("{anew}; until k3s kubectl get nodes | grep -w Ready; do sleep 1; done"))
        .await;
    let refused =
        typed(&lab, "backup create --tags etcd").exits(3).says("another cluster's objects");
    let option =
        refused.stderr.split([' ', '`', '\'']).find(|it| it.starts_with("rr_other")).unwrap();
    typed(&lab, &format!("backup create --tags etcd -e {option}")).exits(0);
    typed(&lab, "backup create --tags etcd").exits(0);
}

async fn damage_that_sqlite_serves_is_found() {
    let lab = backed_up_sqlite("k3s-silent", "etcd").await;
    // A table that the server never reads has its only page at the end of the file.
    let script = format!("systemctl stop k3s; cd {DB}; tar -cf - state.db* | base64");
    let directory = tempfile::tempdir().unwrap();
    std::fs::write(directory.path().join("copy"), on(&lab, &script).await).unwrap();
    let unpack = ["-c", "base64 -d copy | tar -xf -"];
    std::process::Command::new("sh").args(unpack).current_dir(&directory).status().unwrap();
    let path = directory.path().join("state.db");
    let database = rusqlite::Connection::open(&path).unwrap();
    database.execute_batch("VACUUM; CREATE TABLE unread (a)").unwrap();
    drop(database);
    let mut bytes = std::fs::read(&path).unwrap();
    bytes.rchunks_mut(4096).next().unwrap().fill(7);
    std::fs::write(&path, bytes).unwrap();
    on(&lab, &format!("rm {DB}/state.db*")).await;
    super::servers::module(
        &lab,
        "node1",
        "copy",
        &format!("src={} dest={DB}/state.db", path.display()),
    );
    on(&lab, &format!("{KUBECTL} get configmap kept")).await;

    let diagnosis = typed(&lab, "diagnose --exit-code").says("state.db is damaged");
    assert!([10, 11].contains(&diagnosis.code), "{diagnosis:?}");
    lab.recover(&[]).exits(0).says("VERIFIED").says("data loss: writes after revision");
    on(&lab, "k3s kubectl get configmap kept").await;
    typed(&lab, "backup create --tags etcd").exits(0);
}

async fn a_new_server_gets_its_own_name_in_the_file_that_a_flag_names() {
    let mut lab = Rehearsal::with(
        "k3s-flag",
        Spec { etcd: 1, spare: 1, flavour: Flavour::K3s, ..Spec::new("") },
    )
    .await;
    let moved = format!(
        "systemctl start k3s; mv {CONFIG} /opt/server.yaml; echo 'node-name: node1' >>/opt/server.yaml
        sed -i 's,^    server ,&-c /opt/server.yaml ,' /etc/systemd/system/k3s.service
        systemctl daemon-reload; systemctl restart k3s"
    );
    on(&lab, &moved).await;
    Brought::from(&lab, "node1", &BROUGHT).replace(&mut lab, "node2").await;
    lab.groups(&["node1", "node2"], &[]);
    lab.recover(&[]).exits(0).says("VERIFIED");
    let own = format!("grep -x 'node-ip: {}' /opt/server.yaml", lab.host("node2").unwrap().address);
    lab.exec("node2", &format!("{own} && grep -x 'node-name: node2' /opt/server.yaml"))
        .await
        .unwrap();
}
