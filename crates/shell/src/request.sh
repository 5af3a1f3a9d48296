# shellcheck shell=sh
# Sends requests to this host's API server with curl, because kubectl takes longer to start than most requests take.
# Writes nothing. If a request fails, the caller repeats it with kubectl, whose errors the diagnosis knows.
: inputs "${api_host-} ${api_port-} ${kubeconfig-} ${old_client-} ${tls_server_name-}"

# Reads the identity for all later requests, if the host has curl and the kubeconfig embeds exactly one.
read_identity() {
	api_key=
	[ -z "${old_client-}" ] && command -v curl >/dev/null && [ "$(grep -c '^ *client-key-data:' "$kubeconfig")" = 1 ] || return 0
	api_key=$(embedded client-key "$kubeconfig") api_certificate=$(embedded client-certificate "$kubeconfig")
	api_ca=$(embedded certificate-authority "$kubeconfig")
} 2>/dev/null

# request SECONDS PATHS [OPTION...]: prints the responses, which share one connection. PATHS is separated by spaces.
# Fails with 28 after SECONDS, and at once without an identity. The key reaches curl through a pipe.
request() (
	[ -n "$api_key" ] || exit 1
	seconds=$1 paths=$2
	shift 2
	set -f
	for path in $paths; do set -- "$@" "https://${tls_server_name:-kubernetes}:$api_port$path"; done
	echo "$api_key" | curl -q -s -m "$seconds" --connect-to "::$api_host:$api_port" \
		--key /dev/stdin --cert /dev/fd/6 --cacert /dev/fd/5 "$@" 5<<-CA 6<<-END
			$api_ca
		CA
			$api_certificate
		END
) 2>/dev/null
