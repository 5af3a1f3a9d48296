# shellcheck shell=sh disable=SC2154
# Sends what makes this host a member and a node as one tar on standard output. Owner, mode, access lists
# and SELinux contexts go with it. What is not there is left out. Set before:
#   config_dir kube_cert_dir cert_dir env_file
#   etcd_cert_dir etcd_files    as etcd's configuration has them
# What services read beside it; it may name this host.
environment() {
	systemctl show kubelet containerd crio docker --property=EnvironmentFiles 2>/dev/null |
		sed -n 's/^EnvironmentFiles=//; /^\/run\//d; s/ (.*//p'
}
# What a server of k3s or RKE2 keeps beside etcd's certificates; without its token no snapshot can be read.
server=${cert_dir%/tls/etcd}
[ "$server" != "$cert_dir" ] || server=/var/lib/rancher/k3s/server
list() {
	for path in "$config_dir" "$kube_cert_dir" "$cert_dir" "$etcd_cert_dir" "$env_file" \
		/etc/ssl/etcd /etc/etcd /etc/etcd*.env \
		/var/lib/kubelet/*.yaml /var/lib/kubelet/kubeadm-flags.env /var/lib/kubelet/pki \
		/etc/systemd/system/kubelet* /etc/systemd/system/etcd* /etc/systemd/system/containerd* \
		/etc/systemd/system/crio* /etc/systemd/system/docker* /etc/systemd/system/k8s-certs-renew* \
		/etc/default/kubelet /etc/sysconfig/kubelet \
		/etc/origin /etc/systemd/system/origin-* /etc/systemd/system/atomic-openshift* /etc/sysconfig/atomic-openshift-* /etc/sysconfig/origin-* /etc/sysconfig/iptables \
		/etc/sysconfig/docker* /etc/sysconfig/flanneld /etc/dnsmasq.conf /etc/dnsmasq.d \
		/etc/rancher /etc/systemd/system/k3s* /etc/systemd/system/rke2* /usr/local/lib/systemd/system/rke2* /usr/lib/systemd/system/rke2* \
		/etc/k0s /etc/systemd/system/k0s* /var/lib/k0s/pki /var/lib/k0s/manifests \
		/etc/microshift /var/lib/microshift/.nodename /var/lib/microshift/version /var/lib/microshift/resources \
		"$server"/*token "$server/tls" "$server/cred" "$server/manifests" \
		/etc/cni /etc/containerd /etc/crictl.yaml /etc/docker /etc/nginx /etc/haproxy /root/.kube/config \
		/etc/hosts /etc/resolv.conf /etc/sysctl.conf /etc/sysctl.d /etc/modules-load.d \
		/usr/local/share/ca-certificates /etc/pki/ca-trust/source/anchors \
		/usr/local/bin/cluster-*.sh /usr/local/bin/*-restore.sh /usr/local/bin/disable-etcd.sh \
		/etc/crio /etc/containers /etc/mco /etc/machine-config-daemon \
		/var/lib/rrecover/openshift $(environment) $etcd_files; do
		[ ! -e "$path" ] && [ ! -L "$path" ] || printf '%s\n' "${path#/}"
		# A link is saved as one: the directory that it leads to comes, too.
		[ ! -L "$path" ] || [ ! -d "$path" ] || readlink -f "$path" | sed 's,^/,,'
	done | awk '{
		# A directory has all that is below it already.
		for (saved in all) if (index($0 "/", saved "/") == 1) next
		all[$0]
		print
	}'
}

# What OpenShift's script left for this backup.
trap 'rm -rf /var/lib/rrecover/openshift' EXIT
# Other programs of that name know less than GNU tar, and still say owner and mode.
attributes=
case $(tar --version 2>/dev/null) in *GNU*) attributes='--acls --xattrs --selinux' ;; esac
# shellcheck disable=SC2086 # several words
list | tar $attributes -C / -T - -cf -
