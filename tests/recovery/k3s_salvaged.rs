//! The database of the only k3s server is damaged, and there is no backup.

use super::k3s_single::{CONFIG, DB, on, server, typed};
use super::rehearsal::Rehearsal;
use super::servers::module;

slow!(a_server_with_sqlite_is_salvaged, a_server_with_etcd_is_salvaged);

const RECOVER: &str = "play recover-control-plane --yes";
/// Makes an image of the host's `sleep`, for pods and their sandboxes. A nested container may not lower its OOM score.
const IMAGE: &str = r#"cd "$(mktemp -d)"; images=/var/lib/rancher/k3s/agent/images; mkdir -p $images
tar -chf layer.tar /bin/sleep $(ldd /bin/sleep | grep -o '/[^ ]*') 2>/dev/null
echo '{"architecture": "'$(dpkg --print-architecture)'", "os": "linux", "config": {"Entrypoint": ["/bin/sleep", "infinity"]},
 "rootfs": {"type": "layers", "diff_ids": ["sha256:'$(sha256sum <layer.tar | cut -c1-64)'"]}}' >config.json
echo '[{"Config": "config.json", "RepoTags": ["lab.test/sleep:1"], "Layers": ["layer.tar"]}]' >manifest.json
tar -cf $images/sleep.tar *
cat >/opt/lab/runc <<'END'
#!/bin/sh
[ ! -f config.json ] || sed -i 's/"oomScoreAdj":-[0-9]*/"oomScoreAdj":0/' config.json
exec /opt/lab/real-runc "$@"
END
chmod 755 /opt/lab/runc"#;
const DEPLOYMENT: &str = r#"echo '{"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "web"}, "spec": {
 "selector": {"matchLabels": {"a": "web"}}, "template": {"metadata": {"labels": {"a": "web"}}, "spec": {"hostNetwork": true,
 "terminationGracePeriodSeconds": 0, "containers": [{"name": "a", "image": "lab.test/sleep:1"}]}}}}' | k3s kubectl create -f -"#;

/// Waits until the Deployment has this many running pods, which takes the controllers.
async fn runs_pods(lab: &Rehearsal, count: u8) {
    let wait = "k3s kubectl rollout status deployment web --timeout=100s || { k3s kubectl describe pods; exit 1; }";
    on(lab, &format!("k3s kubectl scale deployment web --replicas={count} && {wait}")).await;
}

/// Stops the server, zeroes each page of `file` that has `text`, and waits until the server has failed on it.
async fn lose_pages(lab: &Rehearsal, file: &str, text: &str) {
    let pages = format!("grep -abo '{text}' {file} | cut -d: -f1");
    let zero = format!(
        "for at in $({pages}); do dd if=/dev/zero of={file} bs=4096 seek=$((at / 4096)) count=1 conv=notrunc; done"
    );
    let failed = "until journalctl -u k3s --since \"@$since\" | grep -qE 'malformed|not a database|panic'; do sleep 1; done";
    // After a panic of its etcd, the server hangs. That is told from a start by its age.
    let hangs = "while [ $(($(date +%s) - since)) -lt 7 ]; do sleep 1; done";
    on(lab, &format!("systemctl stop k3s; {zero}; since=$(date +%s); systemctl start --no-block k3s; {failed}; {hangs}")).await;
}

/// Moves the log into the database, as the server does every five minutes.
async fn checkpoint(lab: &Rehearsal) {
    on(lab, "systemctl stop k3s").await;
    let directory = tempfile::tempdir().unwrap();
    for name in rrecover_formats::sqlite::FILES {
        let arguments = format!(
            "src={DB}/{name} dest={}/ flat=true fail_on_missing=false",
            directory.path().display()
        );
        module(lab, "node1", "fetch", &arguments);
    }
    let database = rrecover_formats::sqlite::check(directory.path()).await.unwrap();
    module(lab, "node1", "copy", &format!("src={} dest={DB}/state.db", database.path.display()));
    on(lab, &format!("rm -f {DB}/state.db-*")).await;
}

/// Salvages with holes, and expects the controllers to wait for the confirmation.
async fn holes_are_confirmed(lab: &Rehearsal) {
    typed(lab, "diagnose --exit-code").exits(11).says("-e rr_repair=holes");
    typed(lab, RECOVER).exits(3).says("confirmed by name");
    typed(lab, &format!("{RECOVER} -e rr_repair=holes"))
        .exits(6)
        .says("data loss: the objects on the lost pages")
        .says("Kubernetes reads all")
        .says("I-36");
    on(lab, "k3s kubectl get namespace default && ! k3s kubectl get configmap lost && k3s kubectl create namespace new").await;
    typed(lab, "diagnose --exit-code").exits(11).says("-e rr_repair=controllers");
    on(lab, "! k3s kubectl -n new get serviceaccount default").await;
    typed(lab, &format!("{RECOVER} -e rr_repair=controllers")).exits(0).says("VERIFIED");
    on(lab, "until k3s kubectl -n new get serviceaccount default; do sleep 1; done").await;
}

/// Creates the ConfigMap `lost` between others, so that it shares its page with nothing that is needed.
const LOST: &str = r#"for name in before lost after; do
    k3s kubectl create configmap $name --from-literal="$name-text=$(head -c 2400 /dev/zero | tr '\0' x)"; done"#;

async fn a_server_with_sqlite_is_salvaged() {
    let unit = "sed -i /cluster-init/d /etc/systemd/system/k3s.service; systemctl daemon-reload";
    let setup = format!(
        "systemctl stop k3s; {unit}; rm -r {DB}; echo 'pause-image: lab.test/sleep:1' >>{CONFIG}; {IMAGE}"
    );
    let lab = server("k3s-salvage", &setup).await;
    // The released k3s brings these along.
    for (from, name) in [
        ("/usr/sbin/runc", "real-runc"),
        ("/usr/bin/containerd-shim-runc-v2", "containerd-shim-runc-v2"),
    ] {
        module(&lab, "node1", "copy", &format!("src={from} dest=/opt/lab/{name} mode=0755"));
    }
    on(&lab, &format!("{LOST}; {DEPLOYMENT}")).await;
    runs_pods(&lab, 1).await;

    checkpoint(&lab).await;
    lose_pages(&lab, &format!("{DB}/state.db"), "^SQLite format 3").await;
    let damaged = on(&lab, &format!("sha256sum {DB}/state.db")).await;
    typed(&lab, RECOVER).exits(0).says("which an index confirms").says("VERIFIED");
    typed(&lab, "undo --yes").exits(0);
    assert_eq!(
        on(&lab, &format!("! systemctl is-active -q k3s && sha256sum {DB}/state.db")).await,
        damaged
    );
    typed(&lab, RECOVER).exits(0).says("VERIFIED");
    on(&lab, "k3s kubectl get configmap kept lost").await;
    runs_pods(&lab, 2).await;

    checkpoint(&lab).await;
    // With its header, the server would start, and leave out the rows that it cannot read.
    lose_pages(&lab, &format!("{DB}/state.db"), r"^SQLite format 3\|lost-text").await;
    holes_are_confirmed(&lab).await;
    runs_pods(&lab, 3).await;
}

async fn a_server_with_etcd_is_salvaged() {
    let (lab, file) =
        (server("k3s-salvage-etcd", "true").await, format!("{DB}/etcd/member/snap/db"));
    on(&lab, LOST).await;
    lose_pages(&lab, &file, "lost-text").await;
    typed(&lab, RECOVER).exits(0).says("goes back to the start").says("VERIFIED");
    on(&lab, "k3s kubectl get configmap kept lost").await;
    lab.assert_keys("node1").await;

    // The log now starts with a restore.
    lose_pages(&lab, &file, "lost-text").await;
    holes_are_confirmed(&lab).await;
}
