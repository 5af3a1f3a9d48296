# shellcheck shell=sh enable=check-unassigned-uppercase
# Waits until this host's API server reports that it is ready. Inputs: the layout's variables, and WAIT. Requires
# request.sh.
: inputs "${WAIT-} ${api_host-} ${api_port-} ${kubeconfig-}"

ask_readiness() {
	timeout 4 kubectl --kubeconfig "$kubeconfig" --server "https://$api_host:$api_port" \
		--tls-server-name kubernetes --request-timeout 3s get --raw /readyz 2>&1
}

api_server_ready() {
	read_identity
	tries=0
	while [ "$tries" -lt "$WAIT" ]; do
		# kubectl takes processor time from the starting server, so it runs only if curl cannot tell, and for the error.
		said=$(request 3 /readyz -f)
		case $?:$((WAIT - tries)) in
		[!0]*:1) said=$(ask_readiness) ;;
		0:* | 7:* | 22:* | 28:*) ;;
		*) said=$(ask_readiness) ;;
		esac
		[ "$said" = ok ] && return 0
		sleep 1
		tries=$((tries + 1))
	done
	printf 'the API server did not become ready within %s s: %s\n' "$WAIT" "$said$(last_log_line)" >&2
	return 1
}
