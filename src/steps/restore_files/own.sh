# shellcheck shell=sh
# Prints a tar of this host's files in which Kubernetes, etcd or their clients may store addresses. Inputs: config_dir
# cert_dir
: inputs "${cert_dir-} ${config_dir-}"

for path in "$config_dir" "$cert_dir" /etc/etcd*.env /etc/hosts \
	/var/lib/kubelet/*.yaml /var/lib/kubelet/kubeadm-flags.env /etc/default/kubelet /etc/sysconfig/kubelet \
	/etc/systemd/system/kubelet* /etc/systemd/system/etcd* /root/.kube/config /home/*/.kube/config; do
	# kubeadm keeps copies of etcd's data in `tmp`.
	[ ! -e "$path" ] || find -H "$path" -name tmp -prune -o -type f -print
done | sed 's,^/,,' | tar -C / -T - -cf -
