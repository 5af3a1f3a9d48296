# shellcheck shell=sh
# Prints this host's state as a node: its roles, kubeadm version, container runtime, API servers and addresses.
: inputs "${bin_dir-} ${config_dir-} ${manifest_dir-}"

PATH=$bin_dir:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
export PATH LC_ALL=C

[ ! -f "$config_dir/kubelet.conf" ] || echo 'is node'
systemctl is-active --quiet kubelet.service || echo 'is stopped'
[ ! -f "$manifest_dir/kube-apiserver.yaml" ] || echo 'is control-plane'
for one in nginx-proxy.yml nginx-proxy.yaml haproxy.yml haproxy.yaml; do
	[ ! -f "$manifest_dir/$one" ] || echo 'is proxied'
done
echo "name $(uname -n)"
echo "kubeadm $(kubeadm version -o short 2>/dev/null)"
# Check Docker's socket first: a host with Docker also has a containerd socket.
for one in /run/cri-dockerd.sock /run/crio/crio.sock /run/containerd/containerd.sock; do
	[ -S "$one" ] && echo "runtime unix://$one" && break
done
patches=$(sed -n '/^patches:/{n;s/^ *directory: *//p;}' "$config_dir"/kubeadm-*.yaml 2>/dev/null | tr -d "\"'" | head -n 1)
patches=${patches:-$config_dir/patches}
[ -z "$(ls "$patches" 2>/dev/null)" ] || echo "patches $patches"
for one in kubelet admin; do
	sed -n "s/^ *server: */$one /p" "$config_dir/$one.conf" 2>/dev/null
done
sed -n 's/^ *- --\(advertise\|bind\)-address=/serves /p' "$manifest_dir/kube-apiserver.yaml" 2>/dev/null
ip -o address show scope global 2>/dev/null | sed -n 's,.* inet6\{0\,1\} \([^/ ]*\).*,own \1,p'
exit 0
