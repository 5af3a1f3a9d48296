# shellcheck shell=sh
: outputs "${namespace_prefix-} ${other_kubeconfig-}"

if [ -d /etc/kubernetes/static-pod-resources ]; then
	# The administrators' kubeconfig, which works when all other certificates have expired.
	other_kubeconfig=/etc/kubernetes/static-pod-resources/kube-apiserver-certs/secrets/node-kubeconfigs/localhost-recovery.kubeconfig
	# Each pod of the control plane has a namespace of its own.
	namespace_prefix=openshift-
fi
