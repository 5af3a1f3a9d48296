//! A repair leaves alone what works, and is rolled back if it does harm.

use crate::decoys::{PLANT, assert_none_leaks};
use crate::from_packages::eventually;
use crate::rehearsal::Rehearsal;

const CONFIG: &str = "/var/lib/kubelet/config.yaml";
const SCHEDULER: &str = "/etc/kubernetes/manifests/kube-scheduler.yaml";

pub(crate) fn records(cluster: &Rehearsal) -> std::path::PathBuf {
    crate::cut_off::Operator::state(cluster).join("rrecover/hosts")
}

async fn lose_the_scheduler(cluster: &Rehearsal) {
    cluster.on("node1", &format!("rm {SCHEDULER}")).await;
    eventually(cluster, "node1", 60, "! pidof kube-scheduler").await;
}

/// The host has no record. The webhook fails open, and is never called.
pub(crate) async fn a_mirror_pod_needs_a_name_if_a_webhook_may_change_pods(cluster: &Rehearsal) {
    let webhook = r#"echo '{"apiVersion": "admissionregistration.k8s.io/v1", "kind": "MutatingWebhookConfiguration",
        "metadata": {"name": "a"}, "webhooks": [{"name": "a.example.test", "admissionReviewVersions": ["v1"],
        "sideEffects": "None", "failurePolicy": "Ignore", "clientConfig": {"service": {"namespace": "default", "name": "a"}},
        "rules": [{"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["pods"]}]}]}' | kubectl create -f -"#;
    cluster.on("node1", webhook).await;
    std::fs::remove_dir_all(records(cluster)).unwrap();
    lose_the_scheduler(cluster).await;
    cluster.recover(&[]).exits(3).says("may have changed the mirror pod");
    cluster
        .on(
            "node1",
            &format!("test ! -e {SCHEDULER} && kubectl delete mutatingwebhookconfiguration a"),
        )
        .await;
    cluster.recover(&["-e", &format!("rr_repair={SCHEDULER}")]).exits(0).says("VERIFIED");
}

pub(crate) async fn a_kubelet_is_not_restarted_with_a_fatal_edit(cluster: &Rehearsal) {
    let edit =
        format!("cp {CONFIG} /run/config.yaml; echo 'oomScoreAdj: 5000' >>{CONFIG}; pidof kubelet");
    let before = cluster.on("node1", &edit).await;
    lose_the_scheduler(cluster).await;
    cluster.recover(&[]).exits(0).says("the kubelet is not restarted").says("VERIFIED");
    assert_eq!(
        cluster.on("node1", &format!("cp /run/config.yaml {CONFIG}; pidof kubelet")).await,
        before
    );
}

/// With each fault, etcd and the API go on working. The backup is that of the scene before.
pub(crate) async fn what_could_not_start_again_is_not_stopped(cluster: &Rehearsal) {
    const COPY: &str = "/etc/kubernetes/manifests/etcd.yaml.bak";
    const EXPIRE: &str = "cd /etc/kubernetes/pki; cp -p front-proxy-client.crt /run
        openssl req -new -key front-proxy-client.key -subj /CN=front-proxy-client |
        openssl x509 -req -CA front-proxy-ca.crt -CAkey front-proxy-ca.key -days -1 -out front-proxy-client.crt";
    let roll_back = "play restore-cluster-state -e backup=latest --identity backup.key --yes";
    let run = |line: &str| cluster.rrecover(&line.split(' ').collect::<Vec<_>>());
    let before = cluster.on("node1", "pidof etcd kube-apiserver").await;
    cluster
        .on(
            "node1",
            &format!("cp -p {CONFIG} /run/config.yaml; echo 'oomScoreAdj: 5000' >>{CONFIG}"),
        )
        .await;
    cluster.on("node1", EXPIRE).await;
    run("play recover-certificates --yes").exits(3).says("has not read yet");
    let restart =
        "cp -p /run/front-proxy-client.crt /etc/kubernetes/pki; systemctl restart kubelet";
    cluster.on("node1", restart).await;
    eventually(cluster, "node1", 30, "! systemctl is-active kubelet").await;
    run(roll_back).exits(3).says("could not be stopped and started again");
    cluster
        .on(
            "node1",
            &format!(
                "cp -p /run/config.yaml {CONFIG}; cp {} {COPY}",
                COPY.trim_end_matches(".bak")
            ),
        )
        .await;
    run(roll_back).exits(3).says("two manifests");
    let mend = format!("rm {COPY}; systemctl restart kubelet; pidof etcd kube-apiserver");
    assert_eq!(cluster.on("node1", &mend).await, before);
    assert!(cluster.becomes_healthy());
}

const KEYS: &str = "/etc/kubernetes/pki/keys.yaml";

/// Returns the script that writes an encryption configuration. Its one key always has the same name.
fn encrypt_with(number: u8) -> String {
    format!(
        r#"printf '%s\n' 'apiVersion: apiserver.config.k8s.io/v1' 'kind: EncryptionConfiguration' "resources: [{{resources: [secrets],
            providers: [{{aescbc: {{keys: [{{name: one, secret: $(printf %032d {number} | base64)}}]}}}}, {{identity: {{}}}}]}}]" >{KEYS}"#
    )
}

pub(crate) async fn a_rollback_needs_the_key_of_its_data(cluster: &Rehearsal) {
    let flag = format!(
        r"sed -i 's#^    - kube-apiserver$#&\n    - --encryption-provider-config={KEYS}#' /etc/kubernetes/manifests/kube-apiserver.yaml"
    );
    cluster.on("node1", &format!("{}; {flag}", encrypt_with(1))).await;
    let stored = "pgrep -f 'kube-apiserver.*keys[.]yaml' && kubectl create secret generic saved";
    eventually(cluster, "node1", 120, stored).await;
    assert!(cluster.becomes_healthy());
    let store = cluster.directory().join("store").display().to_string();
    cluster.rrecover(&["backup", "init", &store, "--identity", "backup.key"]).exits(0);
    cluster.rrecover(&["backup", "create", "--tags", "etcd,control-plane"]).exits(0);
    cluster.on("node1", &format!("kubectl delete secret saved; {}", encrypt_with(2))).await;
    let roll_back = |names: &str| {
        let line = format!(
            "play restore-cluster-state -e backup=latest --identity backup.key --yes{names}"
        );
        cluster.rrecover(&line.split(' ').collect::<Vec<_>>())
    };
    roll_back("").exits(3).says("has not read yet");
    roll_back(&format!(" -e rr_repair={KEYS}"))
        .exits(3)
        .says("another secret for the key aescbc:one");
    cluster.on("node1", &encrypt_with(1)).await;
    roll_back(&format!(" -e rr_repair={KEYS}")).exits(0).says("VERIFIED");
    cluster.on("node1", "kubectl get secret saved").await;
}

/// The secrets are in what runs, and then in a manifest that is repaired.
pub(crate) async fn no_secret_of_the_configuration_leaks(cluster: &Rehearsal) {
    let plant =
        format!("cp {CONFIG} /run/config.yaml; {PLANT}\nsystemctl restart containerd kubelet");
    cluster.on("node1", &plant).await;
    eventually(cluster, "node1", 120, "pgrep -f 'kube-scheduler.*deco[y]'").await;
    assert!(cluster.becomes_healthy());
    assert_eq!(assert_none_leaks(cluster), Some(0));
    let unknown =
        format!(r"sed -i 's/^    - kube-scheduler$/&\n    - --site-w=decoy-w/' {SCHEDULER}");
    cluster.on("node1", &unknown).await;
    eventually(cluster, "node1", 120, "grep -rq 'unknown flag' /var/log/pods/*scheduler*").await;
    assert_eq!(assert_none_leaks(cluster), Some(0));
    cluster.on("node1", &format!("cp /run/config.yaml {CONFIG}; systemctl restart kubelet")).await;
    assert!(cluster.becomes_healthy());
}

/// The record gets a fatal line, which the guard takes for what last ran.
pub(crate) async fn a_repair_that_stops_the_kubelet_is_rolled_back(cluster: &Rehearsal) {
    cluster.rrecover(&["diagnose"]).exits(0);
    for entry in std::fs::read_dir(records(cluster)).unwrap() {
        let (path, kind) = (entry.unwrap().path(), "kind: KubeletConfiguration");
        let text = std::fs::read_to_string(&path).unwrap();
        std::fs::write(path, text.replace(kind, &format!("{kind}\\nmaxParallelImagePulls: 0")))
            .unwrap();
    }
    let fault = format!(
        "sed -i /^resolvConf/d {CONFIG}; echo 'resolvConf: /etc/missing.conf' >>{CONFIG}; systemctl restart kubelet
        pkill -9 kube-scheduler; cat {CONFIG}"
    );
    let before = cluster.on("node1", &fault).await;
    eventually(
        cluster,
        "node1",
        90,
        "journalctl -u kubelet | grep 'Error syncing.*missing.conf.*kube-scheduler'",
    )
    .await;
    cluster
        .recover(&["-e", &format!("rr_repair={CONFIG}")])
        .exits(6)
        .says("what worked before works again");
    assert_eq!(
        cluster.on("node1", &format!("systemctl -q is-active kubelet && cat {CONFIG}")).await,
        before
    );
}
