# shellcheck shell=sh
# Locates a k0s controller. Any datastore but its own etcd counts as external.
: inputs "${server_unit-}"
: outputs "${datastore-} ${server_born-} ${server_containerd-} ${server_kubeconfig-} ${server_kubectl-} ${server_node-}"

if [ "$server_unit" = k0scontroller ]; then
	server_root=$(server_setting data-dir /var/lib/k0s)
	server_config=$(server_setting config /etc/k0s/k0s.yaml c)
	server_kubeconfig=$server_root/pki/admin.conf server_kubectl='k0s kubectl' server_born=$server_root/pki/front-proxy-ca.key
	if server_has single || server_has enable-worker; then
		server_node=$server_root/kubelet/pki/kubelet-client-current.pem server_containerd="$server_root/containerd /run/k0s/containerd"
	fi
	if grep -qsE '^ *etcdPrefix: *[^ ]' "$server_config"; then
		datastore='external etcd'
	elif grep -qsE '^ *type: *.?kine' "$server_config" || { server_has single && [ ! -d "$server_root/pki/etcd" ]; }; then
		set -- "$(sed -n 's,^ *dataSource: *[^a-z]\{0\,1\}\([a-z]*\)://.*,\1,p' "$server_config" 2>/dev/null)"
		datastore="external ${1:-sqlite}"
	fi
fi
