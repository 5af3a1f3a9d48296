//! Applications keep working, on a cluster with kube-proxy, Flannel, CoreDNS and metrics-server.

use crate::moved::Moving;
use crate::recovered::planes;
use crate::rehearsal::Rehearsal;
use rrecover_lab::Fault;

/// Starts a server on the node $1, and on the node $2 a client that calls it by name and logs each result.
const START: &str = r#"set -e
image='name: main, image: "docker.io/library/busybox:1.35.0"'
kubectl create -f - <<END
{apiVersion: v1, kind: Pod, metadata: {name: server, labels: {app: server}}, spec: {nodeName: $1, containers: [{$image,
 command: [sh, -c, "echo answered >/tmp/index.html; httpd -f -h /tmp"]}]}}
END
kubectl expose pod server --port 80
kubectl create -f - <<END
{apiVersion: v1, kind: Pod, metadata: {name: client}, spec: {nodeName: $2, containers: [{$image, command: [sh, -c,
 "call() { timeout 5 wget -qO- server.default.svc.cluster.local. 2>/dev/null; }; until call; do sleep 1; done;
  while sleep 1; do call || echo failed; done"]}]}}
END
timeout 180 sh -c 'until kubectl logs client | grep answered; do sleep 1; done'"#;

/// Runs one DNS pod on node2, and the other on node3.
const PLACE_DNS: &str = r"set -e
kubectl label node node2 node3 dns=here
kubectl -n kube-system patch deployment coredns --patch 'spec: {template: {spec: {nodeSelector: {dns: here}, affinity:
  {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname,
   labelSelector: {}, matchLabelKeys: [pod-template-hash]}]}}}}}'
kubectl -n kube-system rollout status deployment coredns --timeout=180s";

/// A Service that is created now answers only if kube-proxy and CoreDNS still watch the API.
const NEW_SERVICE: &str = r#"set -e
name=new-$(date +%s)
kubectl expose pod server --port 80 --name "$name"
timeout 120 sh -c "until kubectl exec client -- sh -c 'timeout 5 wget -qO- $name.default.svc.cluster.local.'; do sleep 2; done"
timeout 120 sh -c 'until top=$(kubectl top nodes) && ! echo "$top" | grep unknown; do sleep 2; done'
timeout 60 sh -c 'until [ "$(kubectl logs client --tail 10 | grep -c answered)" = 10 ]; do sleep 2; done'"#;

/// Keeps an administrator's certificate, and one with which the front proxy names any user.
const KEEP_CERTIFICATES: &str = r"set -e
sed -n 's/^ *client-.*-data: //p' /etc/kubernetes/admin.conf | base64 -d >/root/admin.pem
cat /etc/kubernetes/ssl/front-proxy-client.crt /etc/kubernetes/ssl/front-proxy-client.key >/root/proxy.pem";

/// A stand-in for Calico, which copies its token into the CNI's configuration when it starts.
const CALICO: &str = r#"kubectl create -f - <<END && kubectl rollout status daemonset/calico --timeout=120s
{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: calico}, spec: {selector: {matchLabels: {app: calico}}, template: {
 metadata: {labels: {app: calico}}, spec: {terminationGracePeriodSeconds: 1, volumes: [{name: cni, hostPath: {path: /etc/cni/net.d}}],
 containers: [{name: main, image: "docker.io/library/busybox:1.35.0", volumeMounts: [{name: cni, mountPath: /cni}],
 command: [sh, -c, "cat /var/run/secrets/kubernetes.io/serviceaccount/token >/cni/token; sleep 9999"]}]}}}}
END"#;

/// Prints metrics-server's own HTTP status for each of them.
const USE_CERTIFICATES: &str = r#"
address=$(kubectl --namespace kube-system get service metrics-server -o jsonpath='{.spec.clusterIP}')
for client in admin proxy; do
    curl --silent --insecure --max-time 30 --output /dev/null --write-out '%{http_code} ' --cert /root/$client.pem \
        --header 'X-Remote-User: test' --header 'X-Remote-Group: system:masters' \
        "https://$address/apis/metrics.k8s.io/v1beta1/nodes"
done"#;

/// A pod that calls a Service on another node, with a pause of a second.
struct Client {
    /// The control plane that has the server, and that the test asks.
    host: String,
    /// How many calls were reported already.
    reported: usize,
}

impl Client {
    /// Begins to count the calls, as the control plane `host` shows them.
    async fn watch(cluster: &Rehearsal, host: &str) -> Self {
        Self {
            host: host.to_owned(),
            reported: cluster.on(host, "kubectl logs client").await.lines().count(),
        }
    }

    /// Asserts that Services and metrics work. Prints the calls since the last report, and returns how many failed.
    #[expect(clippy::print_stdout, reason = "the result is for docs/evidence/reliability.md")]
    async fn report(&mut self, cluster: &Rehearsal, during: &str) -> usize {
        cluster.on(&self.host, NEW_SERVICE).await;
        let log = cluster.on(&self.host, "kubectl logs client").await;
        let calls: Vec<&str> = log.lines().skip(self.reported).collect();
        let failed = calls.iter().filter(|call| **call != "answered").count();
        println!("result: {during}: {failed} of {} calls failed", calls.len());
        self.reported += calls.len();
        failed
    }
}

/// The worker gets the client, and the last control plane the server.
pub(crate) async fn a_client_calls_a_service(cluster: &Rehearsal) {
    let host = cluster.groups().kube_control_plane.last().unwrap();
    cluster.on(host, &format!("set -- {host} {}\n{START}", cluster.worker())).await;
}

pub(crate) async fn calls_continue_while_a_control_plane_is_replaced(cluster: &mut Rehearsal) {
    cluster.on("node3", PLACE_DNS).await;
    assert_eq!(replace_first_control_plane(cluster).await, 0);
}

/// Without an API server, kube-proxy keeps sending queries to that pod.
pub(crate) async fn calls_recover_when_a_dns_pod_is_lost_with_a_control_plane(
    cluster: &mut Rehearsal,
) {
    cluster.on("node2", "pgrep -x coredns && kubectl label node node5 dns=here").await;
    replace_first_control_plane(cluster).await;
}

/// kube-proxy has the address of that host. Returns how many calls failed.
async fn replace_first_control_plane(cluster: &mut Rehearsal) -> usize {
    let [first, second, third]: &[String; 3] =
        &cluster.groups().kube_control_plane.clone().try_into().unwrap();
    let mut client = Client::watch(cluster, "node3").await;
    client.report(cluster, "before").await;
    cluster.inflict(first, Fault::Kill).await.unwrap();
    cluster
        .on(
            "node3",
            &format!("kubectl wait node/{first} --for=condition=Ready=Unknown --timeout=180s"),
        )
        .await;
    cluster.rrecover(&["diagnose"]).says("ConfigMap kube-system/kube-proxy still points");
    let new = &cluster.add().await.unwrap();
    planes(cluster, &[second, third, new], &[first]);
    cluster.recover(&["-enode_images=all"]).exits(0).says("VERIFIED");
    let failed = client.report(cluster, "recover-control-plane").await;
    let call =
        "curl --silent --max-time 20 $(kubectl get service server -o jsonpath='{.spec.clusterIP}')";
    assert_eq!(cluster.on(new, call).await, "answered\n");
    planes(cluster, &[second, third, new], &[]);
    failed
}

pub(crate) async fn calls_continue_while_the_ca_is_replaced(cluster: &Rehearsal) {
    let mut client = Client::watch(cluster, "node1").await;
    cluster.on("node1", KEEP_CERTIFICATES).await;
    cluster.on("node1", CALICO).await;
    for (playbook, statuses) in [("replace-ca", "200 200 "), ("retire-ca", "401 401 ")] {
        cluster.rrecover(&["play", playbook, "--yes"]).exits(0).says("VERIFIED");
        // At once: VERIFIED has to be true when it is printed.
        assert_eq!(cluster.on("node1", USE_CERTIFICATES).await, statuses, "{playbook}");
        assert_eq!(client.report(cluster, playbook).await, 0);
    }
    let call = r#"curl --fail --insecure --header "Authorization: Bearer $(cat /etc/cni/net.d/token)" https://localhost:6443/api"#;
    cluster.on("node2", call).await;
}

pub(crate) async fn calls_continue_while_addresses_change(cluster: &Rehearsal) {
    let mut client = Client::watch(cluster, "node1").await;
    let moving = Moving::new(cluster).await;
    moving.play(&[]).exits(0).says("VERIFIED").says("can be taken off the hosts now");
    client.report(cluster, "change-addresses").await;
    moving.take_off().await;
    moving.play(&[]).exits(0).says("VERIFIED");
    client.report(cluster, "without the old addresses").await;
}

pub(crate) async fn a_run_that_breaks_dns_is_not_verified(cluster: &Rehearsal) {
    cluster.clear().await;
    let only_on_the_worker = "kubectl --namespace kube-system patch deployment coredns \
            --patch 'spec: {template: {spec: {affinity: null, nodeSelector: {dns: null, kubernetes.io/hostname: node4}}}}' &&
        kubectl --namespace kube-system rollout status deployment coredns --timeout=180s";
    cluster.on("node3", only_on_the_worker).await;
    let never_scheduled = "echo '{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: stuck}, spec: {
          selector: {matchLabels: {app: stuck}}, template: {metadata: {labels: {app: stuck}},
          spec: {schedulerName: nobody, containers: [{name: main, image: none}]}}}}' | kubectl -n kube-system create -f - &&
        kubectl -n kube-system wait daemonset/stuck --for=jsonpath={.status.updatedNumberScheduled} --timeout=120s";
    cluster.on("node3", never_scheduled).await;
    cluster.rrecover(&["diagnose"]).exits(0).says("DaemonSet kube-system/stuck has 0 of");
    cluster.remove("node4").exits(6).says("Deployment kube-system/coredns has 0 of 2 pods ready");
}
