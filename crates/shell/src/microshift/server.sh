# shellcheck shell=sh
# Locates MicroShift.
: inputs "${server_unit-}"
: outputs "${server_config-} ${server_kubeconfig-} ${server_kubectl-}"

if [ "$server_unit" = microshift ]; then
	server_root=/var/lib/microshift server_config=/etc/microshift/config.yaml
	server_kubeconfig=$server_root/resources/kubeadmin/kubeconfig
	server_kubectl=$(command -v oc || echo kubectl)
fi
