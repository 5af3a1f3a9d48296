# shellcheck shell=sh
# Prints a tar of this host's files in which Kubernetes, etcd or their clients may store addresses. Inputs: config_dir,
# kube_cert_dir, manifest_dir, and etcd_paths, which has etcd's configuration files and certificate directories.
: inputs "${config_dir-} ${etcd_paths-} ${kube_cert_dir-} ${kubelet_config-} ${kubelet_kubeconfig-} ${manifest_dir-} ${kubeadm_files-}"

# Inside config_dir it may be a link to `pki`, whose files would then be listed twice.
case $kube_cert_dir in "$config_dir"/*) kube_cert_dir='' ;; esac
for path in "$config_dir" "$kube_cert_dir" "$manifest_dir" $etcd_paths /etc/etcd*.env /etc/hosts "$kubelet_kubeconfig" \
	"$kubeadm_files"/*.yaml "$kubeadm_files"/kubeadm-flags.env /etc/default/kubelet /etc/sysconfig/kubelet "$kubelet_config" \
	/etc/systemd/system/kubelet* /etc/systemd/system/etcd* /root/.kube/config /home/*/.kube/config; do
	# kubeadm keeps copies of etcd's data in `tmp`.
	[ ! -e "$path" ] || find -H "$path" -name tmp -prune -o -type f -print
done | sed 's,^/,,' | sort -u | tar -C / -T - -cf -
