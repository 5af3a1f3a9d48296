# shellcheck shell=sh
# Replaces etcd with the stand-in for RKE2, laid out as an offline installation from its archives. Runs after
# install-member.sh, on a host that has the supervisor, and the lab's archives in `agent/images`.
root=/var/lib/rancher/rke2 units=/usr/local/lib/systemd/system
address=$(sed -n 's,^ETCD_ADVERTISE_CLIENT_URLS=https://\(.*\):2379$,\1,p' /etc/etcd.env)
first=$(sed -n 's,^ETCD_INITIAL_CLUSTER=[^=]*=https://\([0-9.]*\):.*,\1,p' /etc/etcd.env)
mkdir -p /etc/rancher/rke2 /etc/etcd /opt/lab $units $root/agent/etc/containerd $root/server/manifests

(umask 077 && printf '%s\n' 'token: of-this-lab' "node-ip: $address" >/etc/rancher/rke2/config.yaml)
[ "$first" = "$address" ] || echo "server: https://$first:9345" >>/etc/rancher/rke2/config.yaml

# Stands in for the runtime image, from which RKE2 takes the binaries of a node.
tar -xf $root/agent/images/host.tar -C /opt/lab --strip-components 3 usr/local/bin
mkdir /opt/lab/cni
echo '{"cniVersion": "1.0.0", "name": "lab", "plugins": [{"type": "loopback"}]}' >/opt/lab/cni/lab.conflist
tar -xf $root/agent/images/host.tar -C /opt/lab --strip-components 3 opt/cni/bin/loopback
rm $root/agent/images/host.tar /opt/lab/kubeadm /opt/lab/ctr
tar -cf $root/agent/images/runtime.bin -C /opt/lab --remove-files .

# The default is for containerd 2, and for a host that may protect its containers from the kernel's OOM killer.
cat >$root/agent/etc/containerd/config.toml.tmpl <<'END'
version = 2
root = "{{ .NodeConfig.Containerd.Root }}"
state = "{{ .NodeConfig.Containerd.State }}"
grpc.address = "{{ deschemify .NodeConfig.Containerd.Address }}"

[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "{{ .NodeConfig.AgentConfig.PauseImage }}"
  restrict_oom_score_adj = true
  cni.bin_dir = "{{ .NodeConfig.Containerd.Root }}/../../bin"
  cni.conf_dir = "{{ .NodeConfig.Containerd.Root }}/../../bin/cni"
  containerd.runtimes.runc.runtime_type = "io.containerd.runc.v2"
  containerd.runtimes.runc.options.SystemdCgroup = {{ .SystemdCgroup }}
END

# containerd and the kubelet exit with the supervisor. The pods' processes stay in the unit's cgroup.
for role in server agent; do
	echo HOME=/root >$units/rke2-$role.env
	cat >$units/rke2-$role.service <<END
[Unit]
Description=Stand-in for an RKE2 $role
After=network-online.target

[Service]
Type=notify
ExecStart=/usr/local/bin/rke2 $role
EnvironmentFile=-/etc/default/%N
EnvironmentFile=-/etc/sysconfig/%N
EnvironmentFile=-$units/%N.env
KillMode=process
Delegate=yes
TasksMax=infinity
TimeoutStartSec=0
Restart=always
RestartSec=5s

[Install]
WantedBy=multi-user.target
END
done

cat >/usr/local/bin/rke2-killall.sh <<'END'
#!/bin/sh
# Stops the stand-in for RKE2 and every pod of this host, and deletes the static pods' manifests.
systemctl stop rke2-server rke2-agent
for shim in $(pgrep -f '/containerd-shim-runc-v2 '); do
	pkill -KILL -P "$shim"
	kill -KILL "$shim"
done
awk '$2 ~ "^/(run/k3s|var/lib/kubelet/pods)/" { print $2 }' /proc/mounts | sort -r | xargs -r umount
rm -f "${RKE2_DATA_DIR:-/var/lib/rancher/rke2}"/agent/pod-manifests/*.yaml
END
chmod 0755 /usr/local/bin/rke2-killall.sh

# Only the lab itself has etcdctl, and only a hardened host has the user etcd.
mkdir -p /opt/lab
mv /usr/local/bin/etcdctl /opt/lab/
certificates=$root/server/tls/etcd
cat >/etc/etcd/etcd.conf <<END
PATH=/opt/lab:$PATH
ETCDCTL_ENDPOINTS=https://127.0.0.1:2379
ETCDCTL_CACERT=$certificates/server-ca.crt
ETCDCTL_CERT=$certificates/client.crt
ETCDCTL_KEY=$certificates/client.key
END
systemctl --quiet disable etcd
rm -rf /usr/local/bin/etcd* /etc/ssl/etcd /etc/etcd.env /etc/systemd/system/etcd.service /var/lib/etcd
userdel etcd
systemctl daemon-reload
systemctl --quiet enable rke2-server
