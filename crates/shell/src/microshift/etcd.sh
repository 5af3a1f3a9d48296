# shellcheck shell=sh
# Derives etcd's configuration on MicroShift, which starts its own etcd binary without a configuration file.
: inputs "${unit-}"
: outputs "${server_etcd_unit-}"

if [ "$unit" = microshift ]; then
	server_settings() {
		tls=/var/lib/microshift/certs/etcd-signer
		name=$(cat /var/lib/microshift/.nodename 2>/dev/null || hostname)
		printf 'ETCD_%s\n' "NAME=$name" DATA_DIR=/var/lib/microshift/etcd \
			ADVERTISE_CLIENT_URLS=https://localhost:2379 INITIAL_ADVERTISE_PEER_URLS=https://localhost:2380 \
			"INITIAL_CLUSTER=$name=https://localhost:2380" "TRUSTED_CA_FILE=$tls/ca.crt" \
			"CERT_FILE=$tls/etcd-serving/peer.crt" "KEY_FILE=$tls/etcd-serving/peer.key" \
			"PEER_TRUSTED_CA_FILE=$tls/ca.crt" "PEER_CERT_FILE=$tls/etcd-peer/peer.crt" \
			"PEER_KEY_FILE=$tls/etcd-peer/peer.key"
	}
	server_etcd_version() { timeout 2 microshift-etcd version 2>/dev/null | sed -n 's/^Base etcd Version: *//p'; }
	# etcd exits shortly after the MicroShift service.
	server_etcd_unit=microshift-etcd.scope
fi
