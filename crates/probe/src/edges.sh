# shellcheck shell=sh
# Sends one request as each client would, and writes nothing. Keys stay on the host. Runs after script.sh.
# Prints a section `edge CLIENT FILE` for each: the URL, the outcome (`ok`, `failed`, `proxy` or `absent`), and the last error.
# With `server`, the clients of the API try that URL in place of their own.
: inputs "${patience-} ${server-}"

# Every component may list services. This list is empty and comes from the cache, so it does not wait for etcd.
services='/api/v1/namespaces/default/services?resourceVersion=0&labelSelector=rrecover-probe'

# fetch URL OPTION...: call it in a subshell.
fetch() {
	exec curl -q -fsS -o /dev/null --connect-timeout "$patience" -m $((patience * 2)) -w ' connected after %{time_connect}' "$@" 2>&1
}

# pem KEY: prints what the kubeconfig embeds or names under this key. Call it in a subshell.
pem() {
	set -f
	for word in $text; do
		case ${key-} in
		"$1-data:") echo "$word" | base64 -d; return ;;
		"$1:") named=$word ;;
		esac
		key=$word
	done
	[ -z "${named-}" ] || { cd "${file%/*}" && exec cat -- "$named"; }
} 2>/dev/null

# curl starts faster than kubectl, and workers may have only that. It can stand in for a plain kubeconfig.
with_curl() {
	case $text in \{* | *[\"\']/* | *tls-server-name* | *proxy-url* | *insecure-skip* | *token* | *client-key*client-key*) return 1 ;; esac
	case $text in *certificate-authority*client-key*) ;; *) return 1 ;; esac
	pem client-key | {
		pem client-certificate | { pem certificate-authority | fetch "$url$services" --cacert /dev/stdin --cert /dev/fd/6 --key /dev/fd/5; } 6<&0
	} 5<&0
}

# with_kubectl PATH OPTION...
with_kubectl() {
	command timeout $((patience + 1)) kubectl --request-timeout "${patience}s" get --raw "$@" 2>&1 </dev/null
}

report() {
	[ -z "${2-}" ] || set -- "$1" "$(printf '%s' "$2" | tail -n 9 | tr '\n' ' ' | cut -c 1-900)"
	printf '\n== edge %s %s\n|%s\n|%s\n|%s\n' "$client" "$file" "$url" "$1" "${2-}"
}

# conclude PATH OPTION...: reports the outcome, after another attempt if the client has a proxy, which may have a password.
conclude() {
	# shellcheck disable=SC2086,SC2163 # assignments without spaces
	case $proxy in
	*[Ss]_[Pp][Rr][Oo][Xx][Yy]=[![:space:]]*)
		# Only kubectl reads NO_PROXY as the client does.
		if ! command -v kubectl >/dev/null; then
			outcome=failed error='trying its proxy takes kubectl'
		elif proxied=$(set -f && export $proxy && with_kubectl "$@"); then
			outcome=ok
		elif [ "$outcome" = ok ]; then
			outcome=proxy error=${proxied#*HTTP2 has been explicitly disabled}
		fi
		;;
	esac
	if [ "$outcome" = ok ]; then report ok; else report "$outcome" "$error"; fi
}

# to_api CLIENT KUBECONFIG [PROXY]: never runs a plugin, which would run as root.
to_api() {
	client=$1 file=$2 proxy=${3-} url='' outcome=failed
	[ -f "$file" ] && text=$(head -c 65536 -- "$file") || text=
	case $text in
	'') report absent && return ;;
	*' server: '*' server: '* | *exec[\"\':\ ]* | *auth-provider* | *tokenFile*)
		report failed 'its kubeconfig has several clusters, a plugin or a token file' && return
		;;
	*' server: '*) url=${text#*' server: '} ;;
	*server*) url=$(sed -n 's/.*[ "]server"\{0,1\}: //p' "$file") ;;
	esac
	url=${url%%[[:space:],]*} && url=${url#[\"\']} && url=${url%[\"\'/]}
	[ -n "$url" ] || { report failed 'no server was found in its kubeconfig' && return; }
	url=${server:-$url}
	set -- "$services" --kubeconfig "$file" ${server:+"--server=$server"}
	error=$(with_curl)
	case $?:$error in
	0:*) outcome=ok ;;
	# A name, a route, a timeout or a cache that is not ready is the same for every client.
	6:* | 7:* | 28:* | *'error: 429'*) ;;
	*) ! command -v kubectl >/dev/null || ! error=$(with_kubectl "$@") || outcome=ok ;;
	esac
	error=${error:-trying its kubeconfig takes kubectl}
	conclude "$@"
}

# to_etcd CLIENT MANIFEST PROXY URL CA CERTIFICATE KEY
to_etcd() {
	client=$1 file=$2 proxy=$3 url=$4 outcome=failed
	# With TLS 1.3, a client may miss the alert with which its certificate is refused.
	for tls in default 1.2; do
		error=$(fetch "$url/version" --http1.1 --tls-max $tls --cacert "$5" --cert "$6" --key "$7")
		case $? in 0) outcome=ok ;; 52 | 55 | 56) continue ;; esac
		break
	done
	# etcd may serve only gRPC over HTTP/2.
	export DISABLE_HTTP2=1
	conclude /version --kubeconfig /dev/null --server "$url" --certificate-authority "$5" --client-certificate "$6" --client-key "$7"
}

# of_kubelet CLIENT KUBECONFIG: takes the proxy settings from the running process.
of_kubelet() {
	for process in /proc/[0-9]* none; do
		if read -r name <"$process/comm" && [ "$name" = kubelet ]; then break; fi
	done
	to_api "$1" "$2" "$(tr '\0' '\n' <"$process/environ" | grep -iE '^(https|no)_proxy=' | tr -d ' ')"
} 2>/dev/null

# of_operator CLIENT KUBECONFIG: also tries the kubeconfigs of root and of the user who has logged in.
of_operator() {
	for home in $(getent passwd root "${SUDO_USER:-${DOAS_USER:-root}}" | cut -d : -f 6 | uniq); do
		cmp -s "$2" "$home/.kube/config" || to_api "$1" "$home/.kube/config" &
	done
	to_api "$1" "$2"
	wait
}
