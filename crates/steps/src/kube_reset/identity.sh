# shellcheck shell=sh
# Prints the facts that identify this host's kubelet: a line such as `is root` or `is conf` for each fact that is true,
# and the kubelet's certificates. Never prints a key.
: inputs "${config_dir-} ${kubelet_cert_dir-} ${kubelet_kubeconfig-} ${manifest_dir-}"

[ "$(id -u)" = 0 ] && echo 'is root'

certificate() {
	sed -n '/-----BEGIN CERTIFICATE-----/,/-----END CERTIFICATE-----/{p;/-----END/q;}'
}

value() {
	sed -n "s/^[[:space:]]*$1:[[:space:]]*//p" "$conf" | tr -d "\"'\r "
}

conf=$kubelet_kubeconfig
current=$kubelet_cert_dir/kubelet-client-current.pem
# A joining kubelet writes kubelet.conf before it has a certificate. Ignore it then: the host never was a node.
if [ -f "$conf" ] && { [ -e "$current" ] || [ ! -f "$config_dir/bootstrap-kubelet.conf" ]; }; then
	echo 'is conf'
	value client-certificate | while read -r path; do
		case $path in
		/*) ;;
		*) path=$config_dir/$path ;;
		esac
		[ -r "$path" ] && certificate <"$path"
	done
	value client-certificate-data | while read -r data; do
		printf '%s' "$data" | base64 -d 2>/dev/null | certificate
	done
fi
[ -r "$current" ] && certificate <"$current"

for manifest in "$manifest_dir"/etcd.*; do
	[ -f "$manifest" ] && echo 'is etcd'
done
# Report the directory's contents, so that a wrong config_dir is refused rather than emptied.
if [ -n "$(ls -A -- "$config_dir" 2>/dev/null)" ]; then
	echo 'is files'
	for known in kubelet.conf bootstrap-kubelet.conf admin.conf manifests pki ssl; do
		[ -e "$config_dir/$known" ] && echo 'is kubernetes' && break
	done
fi
exit 0
