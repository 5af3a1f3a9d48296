# shellcheck shell=sh
# Sends one request as each client would, and writes nothing. Keys stay on the host. Runs after script.sh.
# Prints a section `edge CLIENT FILE` for each: the URL, the outcome (`ok`, `failed` or `proxy`), and the last error.
: inputs "${patience-}"

# Every component may list services.
services='/api/v1/namespaces/default/services?limit=1'

# fetch URL OPTION...
fetch() {
	curl -q -fsS -o /dev/null --connect-timeout "$patience" -m "$patience" -w ' connected after %{time_connect}' "$@" 2>&1
}

# pem KEY: prints what the kubeconfig embeds or names under this key.
pem() {
	value=${text#*" $1-data: "}
	[ "$value" = "$text" ] || { printf '%s' "${value%%[[:space:]]*}" | base64 -d; return; }
	value=${text#*" $1: "}
	[ "$value" = "$text" ] || (cd "${file%/*}" && cat -- "${value%%[[:space:]]*}")
} 2>/dev/null

# curl starts faster than kubectl, and workers may have only that. It can stand in for a plain kubeconfig.
with_curl() {
	case $text in *[\"\']/* | *tls-server-name* | *proxy-url* | *insecure-skip* | *token* | *client-key*client-key*) return 1 ;; esac
	case $text in *certificate-authority*client-key*) ;; *) return 1 ;; esac
	pem client-key | {
		pem client-certificate | { pem certificate-authority | fetch "$url$services" --cacert /dev/stdin --cert /dev/fd/6 --key /dev/fd/5; } 6<&0
	} 5<&0
}

with_kubectl() {
	command timeout $((patience + 1)) kubectl --kubeconfig "$file" --request-timeout "${patience}s" get --raw "$services" 2>&1 </dev/null
}

# proxies PROCESS: prints the proxy settings of a running process. They may have a password.
proxies() {
	for process in /proc/[0-9]*; do
		if ! read -r name <"$process/comm" || [ "$name" != "$1" ] || grep -qa kube-controllers "$process/cmdline"; then continue; fi
		tr '\0' '\n' <"$process/environ" | grep -iE '^(https|no)_proxy=' | tr -d ' '
		return
	done
} 2>/dev/null

report() { printf '\n== edge %s %s\n|%s\n|%s\n|%s\n' "$client" "$file" "$url" "$1" "$(printf '%s' "${2-}" | tail -n 9 | tr '\n' ' ' | cut -c 1-900)"; }

# to_api CLIENT KUBECONFIG: skips a kubeconfig that has several clusters, or that would run a plugin as root.
to_api() {
	client=$1 file=$2
	[ -f "$file" ] && text=$(head -c 65536 -- "$file") || return 0
	case $text in *' server: '*' server: '* | *exec[\"\':\ ]* | *auth-provider* | *tokenFile*) return ;; *' server: '*) ;; *) return ;; esac
	url=${text#* server: } && url=${url%%[[:space:]]*} && url=${url#[\"\']} && url=${url%[\"\'/]}
	outcome=failed
	error=$(with_curl)
	case $? in
	0) outcome=ok ;;
	# A name, a route or a timeout is the same for every client.
	6 | 7 | 28) ;;
	*) ! command -v kubectl >/dev/null || ! error=$(with_kubectl) || outcome=ok ;;
	esac
	proxy=$([ "$client" = kubectl ] || proxies "${client%-manager}")
	case $proxy in
	*[Ss]_[Pp][Rr][Oo][Xx][Yy]=[!\ ]*)
		# Only kubectl reads NO_PROXY as the client does.
		command -v kubectl >/dev/null || return 0
		# shellcheck disable=SC2086,SC2163 # assignments without spaces
		if proxied=$(set -f && export $proxy && with_kubectl); then outcome=ok; elif [ $outcome = ok ]; then outcome=proxy error=$proxied; fi
		;;
	esac
	if [ $outcome = ok ]; then report ok; else report $outcome "$error"; fi
}

# to_etcd MANIFEST URL CA CERTIFICATE KEY
to_etcd() {
	client=kube-apiserver file=$1 url=$2
	if error=$(fetch "$url/version" --http1.1 --cacert "$3" --cert "$4" --key "$5"); then report ok; else report failed "$error"; fi
}

# The kubeconfigs of root and of the user who has logged in.
of_operator() {
	for home in $(getent passwd root "${SUDO_USER:-${DOAS_USER:-root}}" | cut -d : -f 6 | uniq); do
		cmp -s "$1" "$home/.kube/config" || to_api kubectl "$home/.kube/config"
	done
}
