//! `replace-ca` and `retire-ca`: another authority of Kubernetes signs, the old one is trusted no more, and pods keep
//! running all the while.

use crate::cut_off::{Operator as _, kill_at};
use crate::rehearsal::Rehearsal;

const SMALL: [&str; 3] = ["node1", "node2", "node3"];

/// A pod on every node, a token that never expires, and what an administrator had before.
const BEFORE: &str = r#"kubectl apply -f - <<'END'
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: everywhere}
spec:
  selector: {matchLabels: {app: everywhere}}
  template:
    metadata: {labels: {app: everywhere}}
    spec:
      tolerations: [{operator: Exists}]
      containers:
      - name: everywhere
        image: docker.io/library/busybox:1.35.0
        imagePullPolicy: IfNotPresent
        command: [/bin/busybox, httpd, -f, -p, "8080"]
---
apiVersion: v1
kind: Secret
metadata: {name: lasting, annotations: {kubernetes.io/service-account.name: default}}
type: kubernetes.io/service-account-token
END
kubectl rollout status daemonset/everywhere --timeout=120s
until kubectl get secret lasting -o jsonpath='{.data.token}' | grep .; do sleep 1; done | base64 -d >/root/old-token
cp /etc/kubernetes/admin.conf /root/old.conf
cp /etc/kubernetes/pki/ca.crt /root/old-ca.crt"#;

/// Each pod's container with its starts.
const CONTAINERS: &str = "get pods -o jsonpath='{range .items[*]}{.metadata.name} {.spec.nodeName} \
    {.status.containerStatuses[0].containerID} {.status.containerStatuses[0].restartCount}{\"\\n\"}{end}'";

/// The authority that signs accepts every certificate that others are shown, without any other.
const VERIFY: &str = r#"cd /etc/kubernetes/pki
openssl x509 -in ca.crt -out /tmp/signs.crt
for one in apiserver.crt apiserver-kubelet-client.crt /var/lib/kubelet/pki/kubelet-client-current.pem; do
    [ ! -f "$one" ] || openssl verify -CAfile /tmp/signs.crt "$one" || exit 1
done"#;

/// Asks the API server as the pod $1 does: with its token, and who it trusts.
const AS_POD: &str = r#"directory=/var/run/secrets/kubernetes.io/serviceaccount
token=$(kubectl exec "$1" -- /bin/busybox cat $directory/token)
kubectl exec "$1" -- /bin/busybox cat $directory/ca.crt >/tmp/trusted.crt
server=$(sed -n 's/^ *server: //p' /etc/kubernetes/admin.conf)
curl --silent --show-error --fail --cacert /tmp/trusted.crt --header "Authorization: Bearer $token" "$server/api""#;

/// The same with a token from before, and trust in the old authority alone.
const AS_BEFORE: &str = r#"server=$(sed -n 's/^ *server: //p' /etc/kubernetes/admin.conf)
curl --silent --show-error --output /dev/null --write-out '%{http_code}' --cacert /root/old-ca.crt \
    --header "Authorization: Bearer $(cat /root/old-token)" "$server/api""#;

impl Rehearsal {
    /// Everything is signed by the new authority, and a new pod on each node reaches the API.
    async fn trusts_the_new_one(&self, pods: &str) {
        self.wait_ready(&self.node_names()).await.unwrap();
        for host in self.node_names() {
            self.on(host, VERIFY).await;
            let pod = format!("{pods}-{host}");
            self.runs_pod("node1", &pod, host).await;
            self.on("node1", &format!("set -- {pod}\n{AS_POD}")).await;
        }
    }
}

pub(crate) async fn the_authority_is_replaced_and_pods_keep_running(cluster: &Rehearsal) {
    cluster.clear().await;
    cluster.apply_workload("node1").await.unwrap();
    cluster.on("node1", BEFORE).await;
    let pods = cluster.node_names().len() + 2;
    let before = cluster.kubectl("node1", CONTAINERS).await.unwrap();
    assert_eq!(before.lines().count(), pods, "{before}");

    cluster.rrecover(&["backup", "init", "old-ca", "--identity", "old-ca.key"]).exits(0);
    cluster.rrecover(&["backup", "create", "--tags", "control-plane"]).exits(0);

    let replace = ["play", "replace-ca", "--yes", "--diff"];
    cluster.rrecover(&replace).exits(0).says("VERIFIED");
    let mut search = std::process::Command::new("grep");
    let found =
        search.args(["-rl", "client-key-data: LS0t"]).arg(cluster.state()).output().unwrap();
    assert_eq!(found.status.code(), Some(1), "a private key is in the journal: {found:?}");
    assert_eq!(cluster.kubectl("node1", CONTAINERS).await.unwrap(), before);
    cluster.trusts_the_new_one("replaced").await;
    // Whoever has only what was handed out before goes on, too.
    cluster.on("node1", "kubectl --kubeconfig /root/old.conf get nodes").await;
    assert_eq!(cluster.on("node1", AS_BEFORE).await, "200");
    cluster.rrecover(&replace).exits(0).says("rrecover play retire-ca");

    let retire = ["play", "retire-ca", "--yes"];
    cluster.rrecover(&retire).exits(0).says("VERIFIED");
    cluster.trusts_the_new_one("retired").await;
    let aggregated = "--namespace kube-system get configmap extension-apiserver-authentication -o jsonpath='{.data}'";
    let aggregated = cluster.kubectl("node1", aggregated).await.unwrap();
    assert_eq!(
        aggregated.matches("BEGIN CERTIFICATE").count(),
        2,
        "one CA in each key: {aggregated}"
    );
    let refused =
        cluster.run("node1", "kubectl --kubeconfig /root/old.conf get nodes").await.unwrap();
    assert!(!refused.success() && refused.stderr.contains("Unauthorized"), "{}", refused.stderr);
    assert_eq!(cluster.on("node1", AS_BEFORE).await, "401");
    let after = cluster.kubectl("node1", CONTAINERS).await.unwrap();
    let kept = after.lines().filter(|line| before.contains(line)).count();
    assert_eq!(kept, pods, "{before}\n{after}");
    cluster.rrecover(&retire).exits(0).says("no changes needed");
    let restore = ["play", "restore-files", "--yes", "-ebackup=latest", "--identity=old-ca.key"];
    cluster.rrecover(&restore).exits(3).says("node1: /etc/kubernetes/pki/ca.crt: - public key");
    cluster.rrecover(&["diagnose"]).exits(0);
}

/// Steps at which runs die, each later than the one before.
const REPLACING: [&str; 7] = [
    "make-one-for-kubernetes",
    "update-the-ca-certificates",
    r#"restart-the-api-server","host":"node2"#,
    "restart-the-kubelet",
    "put-the-new-keys-in-place",
    r#"restart-the-api-server","host":"node2"#,
    "remove-what-has-its-place-now",
];
const RETIRING: [&str; 3] = [
    "update-the-ca-certificates",
    r#"restart-the-controller-manager","host":"node2"#,
    "restart-the-kubelet",
];

pub(crate) async fn runs_that_die_finish_when_they_are_resumed(cluster: &Rehearsal) {
    cluster.clear().await;
    cluster.apply_workload("node1").await.unwrap();
    let before = cluster.kubectl("node1", CONTAINERS).await.unwrap();
    for (play, points) in [("replace-ca", REPLACING.as_slice()), ("retire-ca", &RETIRING)] {
        cluster.rrecover(&["play", play, "--check"]).exits(0);
        let mut what = play;
        for point in points {
            assert!(kill_at(cluster, &[what], point), "{play} ended before {point}");
            what = "resume";
        }
        cluster.here(&["resume"]).exits(0).says("VERIFIED");
        cluster.wait_ready(&SMALL).await.unwrap();
        for host in SMALL {
            cluster.on(host, VERIFY).await;
        }
        assert_eq!(cluster.kubectl("node1", CONTAINERS).await.unwrap(), before);
    }
    cluster.runs_pod("node1", "later", "node3").await;
    cluster.on("node1", &format!("set -- later\n{AS_POD}")).await;
}

/// Prints the authority's certificate as one that has just expired, with the same key and name.
const EXPIRED: &str =
    "cd /etc/kubernetes/pki && openssl x509 -in ca.crt -signkey ca.key -days 0 | base64 -w 0";

/// Puts it ($1) in place, and lets everything that has read the other one start anew.
const EXPIRE: &str = r#"old=$(base64 -w 0 /etc/kubernetes/pki/ca.crt)
for one in /etc/kubernetes/*.conf /root/.kube/config; do
    [ ! -f "$one" ] || sed -i "s#$old#$1#" "$one"
done
echo "$1" | base64 -d >/etc/kubernetes/pki/ca.crt
systemctl restart kubelet
pkill 'kube-(api|con|sch)' || true"#;

pub(crate) async fn a_cluster_comes_back_after_its_authority_expired(cluster: &Rehearsal) {
    cluster.clear().await;
    cluster.apply_workload("node1").await.unwrap();
    let before = cluster.kubectl("node1", CONTAINERS).await.unwrap();
    let expired = cluster.on("node1", EXPIRED).await;
    for host in SMALL {
        cluster.on(host, &format!("set -- {expired}\n{EXPIRE}")).await;
    }
    let renew = cluster.rrecover(&["play", "recover-certificates", "--yes"]).exits(3);
    renew.says("rrecover play replace-ca");
    // Between these, a host has the new key and certificates of the old authority.
    assert!(kill_at(cluster, &["replace-ca"], "put-the-new-keys-in-place"));
    assert!(kill_at(cluster, &["resume"], "reissue-the-certificates"));
    cluster.here(&["resume"]).exits(0).says("VERIFIED");
    cluster.wait_ready(&SMALL).await.unwrap();
    assert_eq!(cluster.kubectl("node1", CONTAINERS).await.unwrap(), before);
    cluster.rrecover(&["play", "retire-ca", "--yes"]).exits(0).says("VERIFIED");
    cluster.runs_pod("node1", "later", "node3").await;
    cluster.rrecover(&["diagnose"]).exits(0);
}
