# shellcheck shell=sh
# Writes this host's etcd and Kubernetes files to standard output as one tar, with their owners, modes,
# ACLs and SELinux contexts. Missing files are skipped. Variables:
#   cert_dir env_file unit      from the inventory; and those of the layout
#   etcd_cert_dir etcd_files    from etcd's configuration
# The caller also defines node_extras, endpoint, and adapt_backup, in which distributions add to `files`. Follows host_inputs.sh.
: inputs "${api_manifest-} ${cert_dir-} ${config_dir-} ${env_file-} ${etcd_cert_dir-} ${etcd_files-} ${kube_cert_dir-}"
: inputs "${kubelet_cert_dir-} ${kubelet_config_dir-} ${manifest_dir-} ${unit-} ${kubeadm_files-} ${server_env-} ${server_root-}"

# The services' environment files, which may name this host, and the files of a server's unit.
environment() {
	systemctl show kubelet containerd crio docker --property=EnvironmentFiles 2>/dev/null |
		sed -n 's/^EnvironmentFiles=//; /^\/run\//d; s/ (.*//p'
	[ -n "$server_root" ] || return 0
	# shellcheck disable=SC2046,SC2086 # paths without spaces
	printf '%s\n' $server_env $(unit_property "$unit" FragmentPath) $(unit_property "$unit" DropInPaths) | sed '/^\/run\//d'
}
renewal_script() {
	sed -n 's/^ExecStart=\([^ ]*\).*/\1/p' /etc/systemd/system/k8s-certs-renew.service 2>/dev/null
}
# The scripts and configuration that a new node would get from this one. Binaries are in another archive.
extras() {
	[ ! -d "$config_dir" ] || node_extras 2>/dev/null |
		awk -F '\t' '$1 == "own" || $1 == "link" || ($1 == "file" && $2 ~ "^/etc/") { print $2 }'
}
files='' temporary=''
locate_server "$unit"
adapt_backup
list() {
	for path in "$config_dir" "$manifest_dir" "$kube_cert_dir" "$cert_dir" "$etcd_cert_dir" "$env_file" \
		/etc/ssl/etcd /etc/etcd /etc/etcd*.env \
		"$kubeadm_files"/*.yaml "$kubeadm_files"/kubeadm-flags.env "$kubelet_cert_dir" "$kubelet_config_dir" \
		/etc/systemd/system/kubelet* /etc/systemd/system/etcd* /etc/systemd/system/containerd* \
		/etc/systemd/system/crio* /etc/systemd/system/docker* /etc/systemd/system/k8s-certs-renew* \
		/etc/systemd/system/*.wants/k8s-certs-renew* "$(renewal_script)" /etc/calico/certs /etc/cilium/certs \
		/etc/default/kubelet /etc/sysconfig/kubelet \
		/etc/sysconfig/iptables /etc/sysconfig/docker* /etc/sysconfig/flanneld /etc/dnsmasq.conf /etc/dnsmasq.d \
		/etc/cni /etc/containerd /etc/crictl.yaml /etc/docker /etc/nginx /etc/haproxy /etc/keepalived /root/.kube/config \
		/etc/hosts /etc/resolv.conf /etc/sysctl.conf /etc/sysctl.d /etc/modules-load.d \
		/usr/local/share/ca-certificates /etc/pki/ca-trust/source/anchors \
		/etc/crio /etc/containers $files $temporary $(environment) $etcd_files $(extras); do
		[ -e "$path" ] || [ -L "$path" ] || continue
		find "${path%/}"
		# A link is saved as one: the directory that it leads to comes, too.
		[ ! -L "$path" ] || [ ! -d "$path" ] || find "$(readlink -f "$path")"
	done
}
links() { while IFS= read -r path; do [ ! -L "$path" ] || printf '%s\n' "$path"; done; }

usual=$(list)
of_endpoint=$(endpoint 2>/dev/null | sed -n 's/^adapted	//p')
named=$({ starting_points && printf '%s\n' "$of_endpoint" && printf '%s\n' "$usual" | links; } | with_references)
# The mode of a directory may be all that protects a key in it. `/.` takes that from the target of a link. /tmp
# protects nothing, and tar fails if a directory changes while it is read.
parents=$(printf '%s\n' "$named" | awk '{ while (sub("/[^/]*$", "") && $0) if ($0 != "/tmp") print $0 "/." }')
all=$(printf '%s\n' "$usual" "$named" "$parents" | normalized | LC_ALL=C sort -u)
# What is below a saved link cannot be unpacked, and is saved below the link's target.
entries() {
	{ printf '%s\n' "$all" | links | sed 's/^/@/' && printf '%s\n' "$all"; } | awk '
		sub(/^@/, "") { link[$0]; next }
		{ for (above = $0; sub("/[^/]*$", "", above); ) if (above in link) next }
		sub("^/", "") && $0' | while IFS= read -r path; do
		# A temporary file may be gone by now.
		[ ! -e "/$path" ] && [ ! -L "/$path" ] || printf '%s\n' "$path"
	done
}
[ ! -f "$kube_cert_dir/ca.crt" ] && ca=$config_dir/pki/ca || ca=$kube_cert_dir/ca
[ -z "$api_manifest" ] || [ ! -f "$ca.crt" ] || [ -f "$ca.key" ] || echo "unsaved the key of $ca.crt, which is not on the host" >&2

[ -z "$temporary" ] || trap 'rm -rf "$temporary"' EXIT
# Other programs of that name know less than GNU tar, and still say owner and mode.
attributes=
case $(tar --version 2>/dev/null) in *GNU*) attributes='--acls --xattrs --selinux --hard-dereference' ;; esac
# shellcheck disable=SC2086 # several words
entries | tar $attributes --no-recursion -C / -T - -cf -
