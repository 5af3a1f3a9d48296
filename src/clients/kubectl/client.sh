# shellcheck shell=sh
# Kubernetes' client on a control-plane host. Set before: kubeconfig port bin_dir limit.
: inputs "${bin_dir-} ${limit-} ${old_client-} ${other_kubeconfig-} ${own_kubeconfig-} ${port-}"

unset http_proxy https_proxy all_proxy no_proxy HTTP_PROXY HTTPS_PROXY ALL_PROXY NO_PROXY
unset KUBECONFIG
PATH=$bin_dir:$PATH:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin:/opt/bin
# An operator's own defaults for kubectl must not change what a command here means.
export PATH KUBERC=off

# The `kubernetes.sh` of a distribution may have set own_kubeconfig, other_kubeconfig and old_client.
kubeconfig=${own_kubeconfig:-$kubeconfig}
[ -e "$kubeconfig" ] || [ ! -e "${other_kubeconfig-}" ] || kubeconfig=$other_kubeconfig

command -v kubectl >/dev/null 2>&1 || {
	echo "rrecover: there is no kubectl in $bin_dir, nor in PATH" >&2
	exit 1
}
[ -r "$kubeconfig" ] || {
	echo "rrecover: $kubeconfig is not there, or cannot be read" >&2
	exit 1
}

# Always the API server of this host: the one that admin.conf names may be the dead first control
# plane. kubeadm's serving certificate names `kubernetes`, not 127.0.0.1. A cache directory that
# cannot be made keeps kubectl from leaving files on the host.
tls_server_name=$(sed -n 's/^ *tls-server-name: *//p' "$kubeconfig")
client() {
	if [ -n "${old_client-}" ]; then
		# It knows few of these options. Where no home can be written to, it leaves no files.
		HOME=/proc timeout "$limit" kubectl --kubeconfig "$kubeconfig" --request-timeout 20s "$@"
		return
	fi
	timeout "$limit" kubectl --kubeconfig "$kubeconfig" --server "https://127.0.0.1:$port" \
		--tls-server-name "${tls_server_name:-kubernetes}" --cache-dir /dev/null/none --request-timeout 20s "$@"
}
