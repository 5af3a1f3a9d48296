# shellcheck shell=sh
# Prints this host's certificates, without keys, with `|` before each line. Inputs: the directories config, certs,
# etcd_certs and kubelet (Kubernetes' configuration, its certificates, etcd's certificates, the kubelet's files).
: inputs "${config-} ${etcd_certs-} ${kubelet-} ${kubelet_cert_dir-} ${kubelet_kubeconfig-} ${more_certificates-}"

# certificate PATH...: prints the first certificate of each file, with a single process.
certificate() {
	for found; do
		shift
		# Reports whether the key is here too: a host with a CA's key can sign certificates.
		case $found in
		*.crt) key=${found%.crt}.key ;;
		*) key=${found%.pem}-key.pem ;;
		esac
		[ -f "$key" ] || key=
		[ ! -f "$found" ] || set -- "$@" "$found" "$key"
	done
	[ $# -eq 0 ] || awk 'BEGIN {
		for (at = 1; at < ARGC; at += 2) {
			print "|file " ARGV[at] (ARGV[at + 1] == "" ? "" : "\n|key")
			for (inside = 0; (getline <ARGV[at]) > 0;) {
				if (!(inside += /-----BEGIN CERTIFICATE-----/)) continue
				print "|" $0
				if (/-----END/) break
			}
			close(ARGV[at])
		}
	}' "$@"
}

certificates() {
	[ -d "$certs" ] || certs=$config/pki
	pki=${kubelet_cert_dir:-$kubelet/pki} elsewhere=${kubelet_kubeconfig-}
	case $elsewhere in "$config"/*.conf) elsewhere= ;; esac
	set -- "$certs"/*.crt "$certs"/etcd/*.crt "$etcd_certs"/*.pem "$pki"/*.crt "$pki/kubelet-client-current.pem" \
		"$pki/kubelet-server-current.pem" "$certs/certificates/kubelet-client-current.pem"
	# shellcheck disable=SC2086 # a distribution's patterns
	set -- "$@" ${more_certificates-}
	for one; do
		shift
		case $one in *-key.pem) ;; *) set -- "$@" "$one" ;; esac
	done
	certificate "$@"
	for one in "$config"/master/*.kubeconfig "$certs"/*.kubeconfig; do
		[ -f "$one" ] || continue
		set -- "$@" "$one"
		printf '|kubeconfig %s\n' "$one"
		sed -n 's/^ *client-certificate-data: */|data /p' "$one"
		echo
	done
	for one in "$config"/*.conf "$elsewhere" /root/.kube/config; do
		[ -f "$one" ] || continue
		set -- "$@" "$one"
		printf '|kubeconfig %s\n' "$one"
		sed -n -e 's/^ *client-certificate-data: */|data /p' -e 's/^ *client-certificate: */|path /p' \
			-e 's/^ *server: */|server /p' "$one"
		echo
	done
	stat -L -c '|written %Y %n' -- "$@" 2>/dev/null
}
