# shellcheck shell=sh
# The start of every script that runs binaries of etcd or Kubernetes, so that all of them find the same ones: first
# those next to what the units run, then those in bin_dir, in the host's PATH, and in the usual directories.
: inputs "${bin_dir-} ${binary_path-} ${runtime-} ${runtime_socket-}"
: outputs "${kubeadm_files-}"

prepend_path() { PATH=${1:+$1:}$PATH; }
append_path() { PATH=$PATH:$1; }
prepend_path "${bin_dir-}"
prepend_path "${binary_path-}"
append_path /usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin:/opt/bin
export PATH LC_ALL=C
# Members and API servers are reached directly, and kubeadm would copy these into manifests.
unset http_proxy https_proxy all_proxy no_proxy HTTP_PROXY HTTPS_PROXY ALL_PROXY NO_PROXY

# The clients of container runtimes use the kubelet's, whatever the login environment says.
unset DOCKER_HOST CONTAINERD_ADDRESS CONTAINERD_NAMESPACE CONTAINER_RUNTIME_ENDPOINT
if [ -S "${runtime_socket-}" ]; then
	export CONTAINER_RUNTIME_ENDPOINT="unix://$runtime_socket"
	[ "$runtime" != containerd ] || export CONTAINERD_ADDRESS="$runtime_socket"
fi

# kubeadm writes the kubelet's files here, whatever the kubelet's `--root-dir`.
kubeadm_files=/var/lib/kubelet
