# shellcheck shell=sh
# Replaces etcd with a k3s server that embeds it, with the files that k3s's installer writes. No pods run.
# Runs after install-member.sh on a host that has the k3s binary.
setting() { sed -n "s/^$1=//p" /etc/etcd.env; }
url=$(setting ETCD_ADVERTISE_CLIENT_URLS)
address=${url#https://}
address=${address%:2379}
first=$(setting ETCD_INITIAL_CLUSTER)
first=${first#*=}
first=${first%%:2380*}

mkdir -p /etc/rancher/k3s
cat >/etc/rancher/k3s/config.yaml <<END
token: of-this-lab
node-ip: $address
advertise-address: $address
disable: [coredns, local-storage, metrics-server, servicelb, traefik]
disable-cloud-controller: true
disable-helm-controller: true
disable-kube-proxy: true
disable-network-policy: true
egress-selector-mode: disabled
flannel-backend: none
snapshotter: native
END
chmod 0600 /etc/rancher/k3s/config.yaml
# A container engine may still have the old tree of cgroups.
kubelet=/var/lib/rancher/k3s/agent/etc/kubelet.conf.d
mkdir -p $kubelet
printf '%s\n' 'apiVersion: kubelet.config.k8s.io/v1beta1' 'kind: KubeletConfiguration' 'failCgroupV1: false' \
	'failSwapOn: false' >$kubelet/99-lab.conf
# A node is ready once its runtime has a network.
mkdir -p /etc/cni/net.d
echo '{"cniVersion": "1.0.0", "name": "lab", "plugins": [{"type": "loopback"}]}' >/etc/cni/net.d/lab.conflist
joins=--cluster-init
[ "$first" = "https://$address" ] || joins="--server $first:6443"
cat >/etc/systemd/system/k3s.service <<END
[Unit]
Description=Lightweight Kubernetes
After=network-online.target

[Install]
WantedBy=multi-user.target

[Service]
Type=notify
EnvironmentFile=-/etc/systemd/system/k3s.service.env
KillMode=process
Delegate=yes
TimeoutStartSec=0
Restart=always
RestartSec=5s
ExecStart=/usr/local/bin/k3s \\
    server \\
        $joins \\

END
# The released program starts this one, also under the names of kubectl and containerd.
mkdir -p /opt/lab /etc/etcd
mv /usr/local/bin/k3s /opt/lab/
ln -s k3s /opt/lab/kubectl
ln -s k3s /opt/lab/containerd
cat >/usr/local/bin/k3s <<'END'
#!/bin/sh
PATH=/opt/lab:$PATH
[ "$1" != kubectl ] || { shift && exec /opt/lab/kubectl "$@"; }
exec /opt/lab/k3s "$@"
END
chmod 0755 /usr/local/bin/k3s
# The etcdctl configuration that the lab itself uses. k3s hosts have no etcd binaries.
mv /usr/local/bin/etcdctl /opt/lab/
rm -f /usr/local/bin/etcd /usr/local/bin/etcdutl
tls=/var/lib/rancher/k3s/server/tls/etcd
printf '%s\n' "PATH=/opt/lab:$PATH" ETCDCTL_ENDPOINTS=https://127.0.0.1:2379 "ETCDCTL_CACERT=$tls/server-ca.crt" \
	"ETCDCTL_CERT=$tls/client.crt" "ETCDCTL_KEY=$tls/client.key" >/etc/etcd/etcd.conf
rm -r /etc/ssl/etcd /etc/etcd.env /etc/systemd/system/etcd.service /var/lib/etcd
systemctl daemon-reload
systemctl --quiet enable k3s
