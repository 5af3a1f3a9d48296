# shellcheck shell=sh
: inputs "${profile-}"
: outputs "${has_operator-} ${pod-} ${stopped_manifest-}"

if [ "$profile" = ocp4 ]; then
	# OpenShift's own scripts move a stopped pod's manifest there, too.
	pod=pod manifest=${manifest%/*}/etcd-pod.yaml stopped_manifest=/home/core/assets/manifests-stopped/etcd-pod.yaml
	pod_logs="$pod_logs /var/log/pods/openshift-etcd_etcd-*/etcd/*.log"
	has_operator=yes
fi
if [ -d /etc/kubernetes/static-pod-resources ]; then
	# The pods' certificates are on the host, whether the pods run or not.
	other_client_certificate() {
		pods=/etc/kubernetes/static-pod-resources/etcd-certs
		for found in "$pods"/secrets/etcd-all-certs/etcd-peer-*.crt; do
			usable "$pods/configmaps/etcd-all-bundles/server-ca-bundle.crt" "$found" "${found%.crt}.key" && return
		done
		return 1
	}
fi
