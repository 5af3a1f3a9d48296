# shellcheck shell=sh enable=check-unassigned-uppercase
# Waits until this host's API server reports that it is ready. Inputs: the layout's variables, and WAIT.
: inputs "${WAIT-} ${api_host-} ${api_port-} ${kubeconfig-}"

api_server_ready() {
	tries=0
	while [ "$tries" -lt "$WAIT" ]; do
		said=$(timeout 4 kubectl --kubeconfig "$kubeconfig" --server "https://$api_host:$api_port" \
			--tls-server-name kubernetes --request-timeout 3s get --raw /readyz 2>&1)
		[ "$said" = ok ] && return 0
		sleep 1
		tries=$((tries + 1))
	done
	printf 'the API server did not become ready within %s s: %s\n' "$WAIT" "$said$(last_log_line)" >&2
	return 1
}
