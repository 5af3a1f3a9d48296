# shellcheck shell=sh
# Installs a k0s controller as k0sctl does, without workers or the components that only workers need. Runs after
# install-member.sh on a host that has the k0s and kube-apiserver binaries.
systemctl --quiet disable etcd
address=$(sed -n 's,^ETCD_ADVERTISE_CLIENT_URLS=https://\(.*\):2379,\1,p' /etc/etcd.env)
mkdir -p /opt/lab /etc/etcd /etc/k0s /var/lib/k0s/bin
mv /usr/local/bin/etcd /usr/local/bin/kube-apiserver /var/lib/k0s/bin/
mv /usr/local/bin/etcdctl /opt/lab/
rm -f /usr/local/bin/etcdutl
printf '%s\n' 'apiVersion: k0s.k0sproject.io/v1beta1' 'kind: ClusterConfig' 'spec:' '  api:' "    address: $address" \
	'  storage:' '    type: etcd' '    etcd:' "      peerAddress: $address" '  telemetry:' '    enabled: false' \
	>/etc/k0s/k0s.yaml
set -- --config=/etc/k0s/k0s.yaml
case $(hostname) in
node1) ;;
*) set -- "$@" --token-file=/etc/k0s/k0stoken ;;
esac
k0s install controller "$@" --disable-components="$(printf '%s,' autopilot coredns helm konnectivity-server \
	kube-controller-manager kube-proxy kube-scheduler metrics-server network-provider update-prober)worker-config"
# The etcdctl configuration that the lab itself uses.
tls=/var/lib/k0s/pki/etcd
printf '%s\n' "PATH=/opt/lab:$PATH" ETCDCTL_ENDPOINTS=https://127.0.0.1:2379 ETCDCTL_CACERT=$tls/ca.crt \
	ETCDCTL_CERT=$tls/server.crt ETCDCTL_KEY=$tls/server.key >/etc/etcd/etcd.conf
rm -r /etc/ssl/etcd /etc/etcd.env /etc/systemd/system/etcd.service /var/lib/etcd
systemctl daemon-reload
