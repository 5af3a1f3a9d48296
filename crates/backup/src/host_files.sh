# shellcheck shell=sh
# Defines `usual`, which lists this host's etcd and Kubernetes files, and `archive`, which writes these and the paths on
# standard input to standard output as one tar, with their owners, modes, ACLs and SELinux contexts. Missing files are
# skipped. The caller defines adapt_backup, in which distributions add to `files`. Variables:
#   cert_dir env_file           from the inventory; and those of the layout
#   etcd_cert_dir etcd_files    from etcd's configuration
#   node_files server_files     more patterns; the latter count only where a server runs the control plane
: inputs "${cert_dir-} ${config_dir-} ${env_file-} ${etcd_cert_dir-} ${etcd_files-} ${kube_cert_dir-} ${kubeadm_files-}"
: inputs "${kubelet_cert_dir-} ${kubelet_config_dir-} ${manifest_dir-} ${node_files-} ${server_files-} ${server_root-}"

files='' temporary=''
adapt_backup
usual() {
	for path in "$config_dir" "$manifest_dir" "$kube_cert_dir" "$cert_dir" "$etcd_cert_dir" "$env_file" \
		/etc/ssl/etcd /etc/etcd /etc/etcd*.env \
		"$kubeadm_files"/*.yaml "$kubeadm_files"/kubeadm-flags.env "$kubelet_cert_dir" "$kubelet_config_dir" \
		/etc/systemd/system/kubelet* /etc/systemd/system/etcd* /etc/systemd/system/containerd* \
		/etc/systemd/system/crio* /etc/systemd/system/docker* /etc/systemd/system/k8s-certs-renew* \
		/etc/systemd/system/*.wants/k8s-certs-renew* /etc/calico/certs /etc/cilium/certs \
		/etc/default/kubelet /etc/sysconfig/kubelet \
		/etc/sysconfig/iptables /etc/sysconfig/docker* /etc/sysconfig/flanneld /etc/dnsmasq.conf /etc/dnsmasq.d \
		/etc/cni /etc/containerd /etc/crictl.yaml /etc/docker /etc/nginx /etc/haproxy /etc/keepalived /root/.kube/config \
		/etc/hosts /etc/resolv.conf /etc/sysctl.conf /etc/sysctl.d /etc/modules-load.d \
		/usr/local/share/ca-certificates /etc/pki/ca-trust/source/anchors \
		/etc/crio /etc/containers $files $temporary $node_files ${server_root:+$server_files} $etcd_files; do
		exists "$path" || continue
		find "${path%/}"
		# A link is saved as one: the directory that it leads to comes, too.
		[ ! -L "$path" ] || [ ! -d "$path" ] || find "$(readlink -f "$path")"
	done
}
links() { while IFS= read -r path; do [ ! -L "$path" ] || printf '%s\n' "$path"; done; }

# What is below a saved link cannot be unpacked, and is saved below the link's target.
entries() {
	all=$({ cat && usual; } | sed 's|/\(\.\{0,1\}/\)*|/|g' | sort -u)
	{ printf '%s\n' "$all" | links | sed 's/^/@/' && printf '%s\n' "$all"; } | awk '
		sub(/^@/, "") { link[$0]; next }
		{ for (above = $0; sub("/[^/]*$", "", above); ) if (above in link) next }
		sub("^/", "") && $0' | while IFS= read -r path; do
		# A temporary file may be gone by now.
		! exists "/$path" || printf '%s\n' "$path"
	done
}

archive() {
	[ -z "$temporary" ] || trap 'rm -rf "$temporary"' EXIT
	# Other programs of that name know less than GNU tar, and still say owner and mode.
	attributes=
	case $(tar --version 2>/dev/null) in *GNU*) attributes='--acls --xattrs --selinux --hard-dereference' ;; esac
	# shellcheck disable=SC2086 # several words
	entries | tar $attributes --no-recursion -C / -T - -cf -
}
