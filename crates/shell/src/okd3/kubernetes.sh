# shellcheck shell=sh
# Finds Kubernetes on OpenShift 3. A master's kubeconfig points at its own API server; that and kubectl predate 1.16.
: inputs "${certs-} ${config-} ${etcd_certs-}"
: outputs "${api_server_file-} ${api_server_process-} ${old_client-} ${other_kubelet_units-} ${own_kubeconfig-}"
: outputs "${shared_balancer-}"

if [ -f "$config/master/openshift-master.kubeconfig" ]; then
	own_kubeconfig=$config/master/openshift-master.kubeconfig old_client=yes
fi
if [ "$config" = /etc/origin ]; then
	api_server_file=$config/master/master-config.yaml api_server_process=openshift
	other_kubelet_units='origin-node atomic-openshift-node'
	# Its load balancers have lines for the routers, too, which are removed by a node's name.
	shared_balancer=yes
	more_certificates="$config/master/*.crt ${etcd_certs-}/*.crt ${etcd_certs-}/ca/ca.crt"
	more_certificates="$more_certificates ${certs-}/certificates/kubelet-server-current.pem"
fi
