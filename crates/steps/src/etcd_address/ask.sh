# shellcheck shell=sh
# Defines functions that query an etcd with this host's peer certificate. Requires on_host.sh.
: inputs "${client_ca-} ${client_certificate-} ${client_key-}"

unset ETCDCTL_CACERT ETCDCTL_CERT ETCDCTL_KEY

# Sets client_ca, client_certificate and client_key to the peer TLS files of this host's member.
find_peer_certificate() {
	usable "$(setting ETCD_PEER_TRUSTED_CA_FILE)" "$(setting ETCD_PEER_CERT_FILE)" \
		"$(setting ETCD_PEER_KEY_FILE)" || find_client_certificate
}

# ask URL: prints the endpoint status of the etcd at URL
ask() {
	case $1 in
	https:*)
		find_peer_certificate || {
			echo "this host has no etcd peer certificate" >&2
			return 1
		}
		export ETCDCTL_CACERT="$client_ca" ETCDCTL_CERT="$client_certificate" ETCDCTL_KEY="$client_key"
		;;
	esac
	ETCDCTL_ENDPOINTS=$1 timeout 10 etcdctl --dial-timeout=3s --command-timeout=5s \
		endpoint status -w json
}
