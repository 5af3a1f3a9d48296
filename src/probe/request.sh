# shellcheck shell=sh
# Sends requests to this host's API server with curl, because kubectl takes longer to start than most requests take.
# Writes nothing. If a request fails, the caller repeats it with kubectl, whose errors the diagnosis knows.
: inputs "${api_host-} ${api_port-} ${kubeconfig-} ${name-} ${old_client-}"

embedded() { sed -n "s/^ *$1-data: *//p" "$kubeconfig" | base64 -d; }

# request SECONDS PATH [OPTION...]: prints the response. Fails with 28 after SECONDS, and at once without curl or if the
# kubeconfig does not embed exactly one identity. The key reaches curl through a pipe.
request() (
	[ -z "$old_client" ] && command -v curl >/dev/null && [ "$(grep -c '^ *client-key-data:' "$kubeconfig")" = 1 ] || exit 1
	seconds=$1 url=https://${name:-kubernetes}:$api_port$2
	shift 2
	embedded client-key | {
		embedded client-certificate | {
			embedded certificate-authority | curl -q -s -m "$seconds" --connect-to "::$api_host:$api_port" \
				--cacert /dev/stdin --cert /dev/fd/6 --key /dev/fd/5 "$@" "$url"
		} 6<&0
	} 5<&0
) 2>/dev/null
