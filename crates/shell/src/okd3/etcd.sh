# shellcheck shell=sh
# Finds etcd on masters of OpenShift 3.10 and later, where it is a static pod that is configured like a unit.
: inputs "${deployment-} ${manifest-}"
: outputs "${pod-} ${stopped_manifest-}"

case $manifest in
/etc/origin/*)
	# Operators know this directory for stopped pods.
	stopped_manifest=${manifest%/*}-stopped/etcd.yaml
	pod_logs="$pod_logs /var/log/containers/master-etcd-*_etcd-*.log"
	for found in origin-node atomic-openshift-node; do
		! systemctl cat "$found" >/dev/null 2>&1 || kubelet_unit=$found
	done
	if [ "$deployment" = host ] && [ "$kubelet_unit" != kubelet ] && find_manifest >/dev/null; then pod=pod; fi
	;;
esac
