# shellcheck shell=sh
# Locates a k3s or RKE2 server, and chooses its datastore in the order in which the server does.
: inputs "${server_unit-}"
: outputs "${datastore-} ${server_born-} ${server_config-} ${server_kubeconfig-} ${server_kubectl-} ${server_node-}"
: outputs "${server_ca-} ${server_caches-} ${server_containerd-} ${server_snapshots-} ${server_stored-} ${server_without_api-}"
: outputs "${server_certs-} ${server_etcd_data-} ${server_founds-} ${server_without_etcd-}"

if [ "$server_unit" = k3s ] || [ "$server_unit" = rke2-server ]; then
	product=${server_unit%-server}
	server_config=$(server_setting config "$(server_setting config-file "/etc/rancher/$product/config.yaml")" c)
	server_config="$server_config $server_config.d/*.y*ml"
	server_root=$(server_setting data-dir "/var/lib/rancher/$product" d)
	server_root=${server_root%/}
	# A wrapper script, or an edit since the start, can make the settings name a database that is not in use.
	open_files=$(server_open_files)
	in_use=$(printf '%s\n' "$open_files" | sed -n 's,^[^ ]* \(.*\)/server/db/\(state\.db\|etcd/member/snap/db\)\( (deleted)\)\{0\,1\}$,\1,p' | head -n 1)
	[ ! -d "$in_use/server/tls" ] || [ "$(readlink -f "$server_root/server/db")" = "$in_use/server/db" ] || server_root=$in_use
	[ "$server_root" = "/var/lib/rancher/$product" ] || server_certs=$server_root/server/tls server_etcd_data=$server_root/server/db/etcd
	server_kubeconfig=$(server_setting write-kubeconfig "/etc/rancher/$product/$product.yaml" o)
	[ -f "$server_kubeconfig" ] || server_kubeconfig=$server_root/server/cred/admin.kubeconfig
	server_kubectl=$server_root/bin/kubectl
	[ "$product" != k3s ] || server_kubectl='k3s kubectl'
	server_born=$server_root/server/cred/ipsec.psk server_ca=$server_root/server/tls/server-ca.crt
	server_snapshots=$(server_setting etcd-snapshot-dir "$server_root/server/db/snapshots")
	tls=$server_root/server/tls cred=$server_root/server/cred
	server_stored="$tls/service.key $cred/passwd $cred/ipsec.psk $cred/encryption-config.json $cred/encryption-state.json"
	server_caches="$tls/dynamic-cert.json $server_root/agent/*.key"
	for half in crt key; do
		for ca in server client request-header etcd/server etcd/peer; do server_stored="$server_stored $tls/$ca-ca.$half"; done
		server_caches="$server_caches $tls/client-*.$half $tls/serving-*.$half $tls/kube-*/*.$half $tls/etcd/*client.$half"
	done
	server_containerd="$server_root/agent/containerd /run/k3s/containerd"
	server_has disable-agent || server_node=$server_root/agent/client-kubelet.crt
	! server_has disable-apiserver || server_without_api=yes
	server_has server s || server_has url || server_founds=yes

	# shellcheck disable=SC2329 # called by other scripts
	server_token() {
		set -- "$(server_setting token-file)"
		if [ -n "$1" ]; then
			cat "$1"
		else
			# The stored token stands in for one that is a variable, or on a later line.
			server_setting token '' t | grep '^[^$>|]' || cat "$server_root/server/token"
		fi
	}
	# shellcheck disable=SC2086,SC2329 # patterns; called by other scripts
	server_encrypts() {
		[ "$product" != k3s ] || server_has secrets-encryption ||
			{ systemctl cat "$server_unit" && cat $server_config; } 2>/dev/null | grep -q encryption-provider-config
	}

	set -- "$server_root/server/db" "$(server_setting datastore-endpoint)"
	if [ -d "$1/etcd/member/wal" ]; then
		datastore=etcd
	elif printf '%s\n' "$open_files" | grep -q '/server/db/state\.db'; then
		datastore="sqlite $1/state.db"
	elif [ -n "$2" ]; then
		case $2 in *://*) datastore="external ${2%%://*}" ;; *) datastore=external ;; esac
	elif server_has disable-etcd; then
		# Without a server to join, RKE2 then uses SQLite, and k3s exits.
		if [ "$product$server_founds" = rke2yes ]; then datastore="sqlite $1/state.db"; else server_without_etcd=yes; fi
	elif [ "$product" != k3s ] || server_has cluster-init || [ -z "$server_founds" ]; then
		datastore=etcd
	# A server that has lost etcd's data may no longer have the flag with which it was installed.
	elif [ -e "$1/state.db" ] || { [ -e "$server_born" ] && [ -z "$(ls -d "$1"/etcd?* "$1/etcd/config" "$server_snapshots" 2>/dev/null)" ]; }; then
		datastore="sqlite $1/state.db"
	fi
fi
