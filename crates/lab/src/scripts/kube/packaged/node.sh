# Installs and holds the packages of a node, and lets containerd pull from the lab's registry.
: inputs "${registry-} ${version-}"
set -eu
umask 022
DEBIAN_FRONTEND=noninteractive apt-get install -qq --no-install-recommends containerd \
    "kubelet=$version-*" "kubeadm=$version-*" "kubectl=$version-*" </dev/null
apt-mark hold kubelet kubeadm kubectl
systemctl --quiet enable containerd kubelet

echo 'net.ipv4.ip_forward = 1' >/etc/sysctl.d/kubernetes.conf
sysctl --quiet --load /etc/sysctl.d/kubernetes.conf

# The registry has no TLS. It also stands in for Docker Hub.
for name in "$registry" docker.io; do
    mkdir -p "/etc/containerd/certs.d/$name"
    printf 'server = "http://%s"\n\n[host."http://%s"]\n' "$registry" "$registry" >"/etc/containerd/certs.d/$name/hosts.toml"
done
