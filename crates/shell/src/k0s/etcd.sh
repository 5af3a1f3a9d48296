# shellcheck shell=sh
# Derives etcd's configuration on a k0s controller: from the flags if etcd is running, or else as k0s would.
: inputs "${unit-}"

if [ "$unit" = k0scontroller ]; then
	server_settings() {
		tls=/var/lib/k0s/pki/etcd
		address=$(sed -n 's/^ *peerAddress: *//p' /etc/k0s/k0s.yaml 2>/dev/null | tr -d "\"'" | head -n 1)
		address=${address:-$(hostname -I | cut -d ' ' -f 1)}
		printf 'ETCD_%s\n' "NAME=$(hostname)" DATA_DIR=/var/lib/k0s/etcd \
			ADVERTISE_CLIENT_URLS=https://127.0.0.1:2379 "INITIAL_ADVERTISE_PEER_URLS=https://$address:2380" \
			"TRUSTED_CA_FILE=$tls/ca.crt" "CERT_FILE=$tls/server.crt" "KEY_FILE=$tls/server.key" \
			"PEER_TRUSTED_CA_FILE=$tls/ca.crt" "PEER_CERT_FILE=$tls/peer.crt" "PEER_KEY_FILE=$tls/peer.key"
		found=$(etcd_process)
		[ -z "$found" ] || tr '\0' '\n' <"/proc/$found/cmdline" | arguments
	}
fi
