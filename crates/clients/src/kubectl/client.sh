# shellcheck shell=sh
# Defines `client`, which runs kubectl on a control plane. The caller sets limit, and the variables of `client_script`.
: inputs "${api_host-} ${api_port-} ${bin_dir-} ${kubeconfig-} ${kubectl-} ${limit-} ${old_client-} ${tls_server_name-}"

unset KUBECONFIG
# The operator's kuberc preferences must not change the meaning of these commands.
export KUBERC=off
# A third of its start is garbage collection.
export GOGC=400

command -v "${kubectl%% *}" >/dev/null 2>&1 || fail "rrecover: there is no kubectl in $bin_dir, nor in PATH"
[ -r "$kubeconfig" ] || fail "rrecover: $kubeconfig is missing or unreadable"

# Always use this host's API server, because admin.conf may point at a dead control plane. kubeadm's serving
# certificate is valid for `kubernetes`, not 127.0.0.1. An unusable cache directory keeps kubectl from writing files.
client() {
	if [ -n "${old_client-}" ]; then
		# An old kubectl lacks most of these options. A read-only HOME keeps it from writing files.
		# shellcheck disable=SC2086 # several words
		HOME=/proc timeout "$limit" $kubectl --kubeconfig "$kubeconfig" --request-timeout 20s "$@"
		return
	fi
	timeout "$limit" kubectl --kubeconfig "$kubeconfig" --server "https://$api_host:$api_port" \
		--tls-server-name "${tls_server_name:-kubernetes}" --cache-dir /dev/null/none --request-timeout 20s "$@"
}
