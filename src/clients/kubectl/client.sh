# shellcheck shell=sh disable=SC2154
# Kubernetes' client on a control-plane host. Set before: kubeconfig port bin_dir limit.
unset http_proxy https_proxy all_proxy no_proxy HTTP_PROXY HTTPS_PROXY ALL_PROXY NO_PROXY
unset KUBECONFIG
PATH=$bin_dir:$PATH
# An operator's own defaults for kubectl must not change what a command here means.
export PATH KUBERC=off

# OpenShift 3's leads to the API server of its own host.
own=${kubeconfig%/*}/master/openshift-master.kubeconfig
[ ! -f "$own" ] || kubeconfig=$own

command -v kubectl >/dev/null 2>&1 || {
	echo "rrecover: there is no kubectl in $bin_dir, nor in PATH" >&2
	exit 1
}
# That of OpenShift 4's administrators.
openshift4=/etc/kubernetes/static-pod-resources/kube-apiserver-certs/secrets/node-kubeconfigs/localhost-recovery.kubeconfig
[ -e "$kubeconfig" ] || [ ! -e "$openshift4" ] || kubeconfig=$openshift4
[ -r "$kubeconfig" ] || {
	echo "rrecover: $kubeconfig is not there, or cannot be read" >&2
	exit 1
}

# Always the API server of this host: the one that admin.conf names may be the dead first control
# plane. kubeadm's serving certificate names `kubernetes`, not 127.0.0.1. A cache directory that
# cannot be made keeps kubectl from leaving files on the host.
name=$(sed -n 's/^ *tls-server-name: *//p' "$kubeconfig")
client() {
	if [ "$kubeconfig" = "$own" ]; then
		# Its kubectl knows few of these options. Where no home can be written to, it leaves no files.
		HOME=/proc timeout "$limit" kubectl --kubeconfig "$own" --request-timeout 20s "$@"
		return
	fi
	timeout "$limit" kubectl --kubeconfig "$kubeconfig" --server "https://127.0.0.1:$port" \
		--tls-server-name "${name:-kubernetes}" --cache-dir /dev/null/none --request-timeout 20s "$@"
}
