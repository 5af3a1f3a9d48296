# shellcheck shell=sh enable=check-unassigned-uppercase
# Waits until this host's API server reports that it is ready. Inputs: KUBECONFIG_DIR, PORT, BIN_DIR and WAIT.
: inputs "${BIN_DIR-} ${KUBECONFIG_DIR-} ${PORT-} ${WAIT-}"

PATH=$BIN_DIR:/usr/local/bin:/usr/bin:/bin:/usr/sbin:/sbin:$PATH
unset http_proxy https_proxy all_proxy HTTP_PROXY HTTPS_PROXY ALL_PROXY

api_server_ready() {
	kubeconfig=$KUBECONFIG_DIR/admin.conf
	[ -f "$kubeconfig" ] || kubeconfig=$KUBECONFIG_DIR/super-admin.conf
	tries=0
	while [ "$tries" -lt "$WAIT" ]; do
		said=$(timeout 4 kubectl --kubeconfig "$kubeconfig" --server "https://127.0.0.1:$PORT" \
			--tls-server-name kubernetes --request-timeout 3s get --raw /readyz 2>&1)
		[ "$said" = ok ] && return 0
		sleep 1
		tries=$((tries + 1))
	done
	printf 'the API server did not become ready within %s s: %s\n' "$WAIT" "$said$(last_log_line)" >&2
	return 1
}
