# shellcheck shell=sh
# Prints the certificates of this host, none of their keys, behind `|`. Set before these lines: config
# certs etcd_certs, the directories of Kubernetes, of its certificates and of etcd's; kubelet, its own one.
: inputs "${config-} ${etcd_certs-} ${kubelet-} ${more_certificates-}"

certificate() {
	[ -f "$1" ] || return
	printf '|file %s\n' "$1"
	# Whoever has an authority's key can sign.
	case $1 in
	*.crt) key=${1%.crt}.key ;;
	*) key=${1%.pem}-key.pem ;;
	esac
	[ ! -f "$key" ] || echo '|key'
	sed -n '/-----BEGIN CERTIFICATE-----/,/-----END CERTIFICATE-----/{s/^/|/p; /-----END/q;}' "$1"
	# A file may end in the middle of a line.
	echo
}

certificates() {
	[ -d "$certs" ] || certs=$config/pki
	set -- "$certs"/*.crt "$certs"/etcd/*.crt "$etcd_certs"/*.pem "$kubelet"/pki/*.crt \
		"$kubelet/pki/kubelet-client-current.pem" "$kubelet/pki/kubelet-server-current.pem" \
		"$certs/certificates/kubelet-client-current.pem"
	# shellcheck disable=SC2086 # a distribution's patterns
	set -- "$@" ${more_certificates-}
	for one; do
		case $one in *-key.pem) continue ;; esac
		certificate "$one"
	done
	for one in "$config"/master/*.kubeconfig "$certs"/*.kubeconfig; do
		[ -f "$one" ] || continue
		set -- "$@" "$one"
		printf '|kubeconfig %s\n' "$one"
		sed -n 's/^ *client-certificate-data: */|data /p' "$one"
		echo
	done
	for one in "$config"/*.conf /root/.kube/config; do
		[ -f "$one" ] || continue
		set -- "$@" "$one"
		printf '|kubeconfig %s\n' "$one"
		sed -n -e 's/^ *client-certificate-data: */|data /p' -e 's/^ *client-certificate: */|path /p' \
			-e 's/^ *server: */|server /p' "$one"
		echo
	done
	stat -L -c '|written %Y %n' -- "$@" 2>/dev/null
}
