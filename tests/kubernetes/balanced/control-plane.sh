# shellcheck shell=sh
# Puts a control plane behind keepalived and HAProxy as static pods, and adds encryption to its API server by hand.
: inputs "${all-} ${own-} ${state-} ${virtual-}"
set -eu
ctr -n k8s.io images import /var/tmp/balancer.tar
mkdir -p /etc/keepalived /etc/haproxy /etc/kubernetes/enc
cat >/etc/keepalived/keepalived.conf <<END
vrrp_instance api {
  state $state
  interface eth0
  virtual_router_id 51
  priority 100
  unicast_src_ip $own
  unicast_peer {
$(for one in $all; do [ "$one" = "$own" ] || echo "    $one"; done)
  }
  virtual_ipaddress {
    $virtual
  }
}
END
cat >/etc/haproxy/haproxy.cfg <<END
global
  maxconn 500
listen api
  bind *:8443
  timeout connect 1s
  timeout client 10m
  timeout server 10m
  option httpchk GET /readyz
$(for one in $all; do echo "  server $one $one:6443 check check-ssl verify none inter 1s fall 1 rise 1"; done)
END
cd /etc/kubernetes
pod() {
	cat >"manifests/$1.yaml" <<END
apiVersion: v1
kind: Pod
metadata: {name: $1, namespace: kube-system}
spec:
  hostNetwork: true
  containers:
  - name: $1
    image: lab.invalid/balancer:1
    command: [/$1, $3, -f, $2]
    securityContext: {capabilities: {add: [NET_ADMIN, NET_RAW]}}
    volumeMounts:
    - mountPath: $2
      name: config
  volumes:
  - hostPath:
      path: $2
    name: config
END
}
pod keepalived /etc/keepalived/keepalived.conf -nl
pod haproxy /etc/haproxy/haproxy.cfg -db

kubectl -n kube-system get configmap kubeadm-config -o jsonpath='{.data.ClusterConfiguration}' >/var/tmp/cluster.yaml
rm pki/apiserver.crt pki/apiserver.key
kubeadm init phase certs apiserver --config /var/tmp/cluster.yaml
cat >enc/enc.yaml <<END
apiVersion: apiserver.config.k8s.io/v1
kind: EncryptionConfiguration
resources:
- resources: [secrets]
  providers: [{aescbc: {keys: [{name: one, secret: $(printf %032d 0 | base64)}]}}, {identity: {}}]
END
sed -e 's#^    - kube-apiserver$#&\n    - --encryption-provider-config=/etc/kubernetes/enc/enc.yaml#' \
	-e 's#^    volumeMounts:$#&\n    - mountPath: /etc/kubernetes/enc\n      name: enc#' \
	-e 's#^  volumes:$#&\n  - hostPath:\n      path: /etc/kubernetes/enc\n    name: enc#' manifests/kube-apiserver.yaml >changed
mv changed manifests/kube-apiserver.yaml
until pgrep -af kube-apiserver | grep -q encryption-provider && kubectl --server "https://$own:6443" get --raw /readyz &&
	kubectl --server "https://$virtual:8443" get --raw /readyz; do sleep 1; done
sed -i "s#server: .*#server: https://$virtual:8443#" admin.conf kubelet.conf /root/.kube/config
systemctl restart kubelet
