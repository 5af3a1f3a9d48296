# Packs the files that a Kubernetes host has beyond the base system into one archive, rooted at /. Arguments: the unpacked
# Debian packages, Kubernetes' own programs, containerd's, a directory with containerd's configuration, the archive.
set -eu
packages=$1 programs=$2 runtime=$3 configuration=$4 archive=$5
root=$(mktemp -d)
trap 'rm -rf "$root"' EXIT
chmod 0755 "$root"
umask 022
install -d "$root/usr/local/bin" "$root/opt/cni/bin" "$root/etc/containerd" "$root/etc/systemd/system"
# Prints the file of a program: what was built goes before what Debian has.
found() {
    for place in "$programs" "$runtime" "$runtime/cni" "$packages/usr/bin" "$packages/usr/sbin" "$packages/usr/lib/cni"; do
        [ ! -f "$place/$1" ] || { echo "$place/$1" && return; }
    done
    echo "there is no $1" >&2
    return 1
}
# All at once: one program may have several names.
set --
for program in kubeadm kubelet kubectl containerd containerd-shim-runc-v2 ctr runc; do
    file=$(found "$program")
    set -- "$@" "$file"
done
[ ! -f "$programs/crictl" ] || set -- "$@" "$programs/crictl"
cp --preserve=links,mode "$@" "$root/usr/local/bin/"
for plugin in bridge host-local loopback portmap; do
    file=$(found "$plugin")
    install "$file" "$root/opt/cni/bin/"
done
install -m 0644 "$configuration/config.toml" "$configuration/pod-network.conflist" "$root/etc/containerd/"
install -m 0644 "$configuration/containerd.service" "$root/etc/systemd/system/"
tar -C "$root" --owner 0 --group 0 --numeric-owner -cf "$archive" usr opt etc
