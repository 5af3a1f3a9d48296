# shellcheck shell=sh
# Runs `kubeadm join`. Standard input: the discovery kubeconfig, a line `---- join`, kubeadm's configuration, and for
# each patch of ours a line `---- patch POD` and the patch. The module sets directory, limit, and patches: the
# directory of the operator's own patches, which apply first. Requires request.sh.
: inputs "${api_key-} ${config_dir-} ${directory-} ${kubelet_cert_dir-} ${limit-} ${manifest_dir-} ${patches-}"

# From 1.33 on, a control plane's kubelet asks its own API server for its certificate. It doubles its pause after each
# attempt that comes too early, so it is restarted once that server is ready, if it still has none.
hurry_kubelet() {
	while [ ! -e "$kubelet_cert_dir/kubelet-client-current.pem" ] && kill -0 "$1" 2>/dev/null; do
		if [ -f "$config_dir/bootstrap-kubelet.conf" ] && [ -f "$manifest_dir/kube-apiserver.yaml" ]; then
			[ -n "${api_key-}" ] || read_identity
			[ "$(request 3 /readyz -f)" != ok ] || [ -e "$kubelet_cert_dir/kubelet-client-current.pem" ] ||
				{ systemctl try-restart kubelet.service && return; }
		fi
		pause 0.3
	done
}

umask 077
mkdir -p -- "$directory" && cd "$directory" || exit 1

# Keep running if the SSH connection is lost: a partial join is worse than none.
trap '' HUP PIPE
trap 'rm -rf -- "$directory/discovery.conf" "$directory/join.yaml" "$directory/patches"' EXIT
rm -rf patches && mkdir patches || exit 1
[ -z "$patches" ] || cp -RL -- "$patches"/. patches || exit 1
file=discovery.conf
: >"$file"
while IFS= read -r line; do
	case $line in
	'---- join') file=join.yaml && : >"$file" ;;
	'---- patch '*) file=patches/${line##* }zz+json.json ;;
	*) printf '%s\n' "$line" >>"$file" ;;
	esac
done
umask 022
# kubeadm writes the manifests to its own directory, wherever the kubelets of this cluster read them.
if [ "$manifest_dir" != "$config_dir/manifests" ] && mkdir -p "$manifest_dir" "$config_dir" &&
	[ "$(readlink -f "$manifest_dir")" != "$(readlink -f "$config_dir/manifests")" ]; then
	rm -f "$config_dir/manifests/.kubelet-keep" && rmdir "$config_dir/manifests" 2>/dev/null
	[ -e "$config_dir/manifests" ] || ln -s "$manifest_dir" "$config_dir/manifests"
fi
systemctl enable --quiet kubelet.service || exit 1
# Skip preflight: the software was copied from a working node, and preflight would demand crictl and empty directories.
timeout -k 10 "$limit" kubeadm join --config join.yaml --skip-phases=preflight >kubeadm.log 2>&1 </dev/null &
joining=$!
(hurry_kubelet "$joining") &
wait "$joining"
code=$?
wait
[ "$code" = 0 ] || cat kubeadm.log >&2
exit "$code"
