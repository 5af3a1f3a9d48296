# Makes an apt repository in OUT/packages. Kubernetes' packages have the names and paths of the project's own.
# Arguments: OUT; a directory with Debian's packages in offered/ and files in unpacked/; a directory with units; a
# directory with containerd's binaries, or an empty word for Debian's package; then each Kubernetes version, followed by
# the directory of its binaries.
set -eu
out=$1 debian=$2 units=$3 containerd=$4
shift 4
umask 022
root=$out/root
mkdir "$out/packages"
cp "$debian"/offered/*.deb "$out/packages/"

# unit NAME DIRECTORY: adds a unit or a drop-in, with its binary in /usr/bin. The kubelet's does not name a runtime.
unit() {
    sed 's,/usr/local/bin,/usr/bin,; s,=containerd.service,=network-online.target,' "$units/$1" |
        install -D -m 0644 /dev/stdin "$root/usr/lib/systemd/system/$2/$1"
}

# keep DIRECTORY PACKAGE: adds an empty directory, with the file that upstream puts there.
keep() { install -D -m 0644 /dev/null "$root$1/.$2-keep"; }

# conffile PATH LINE: adds a configuration file, which dpkg asks about if the host has another.
conffile() {
    echo "$2" | install -D -m 0644 /dev/stdin "$root$1"
    echo "$1" | install -D -m 0644 /dev/stdin "$root/DEBIAN/conffiles"
}

# package NAME VERSION [DEPENDENCIES]: makes a package of $root.
package() {
    mkdir -p "$root/DEBIAN"
    {
        echo "Package: $1"
        echo "Version: $2-1.1"
        echo "Architecture: $(dpkg --print-architecture)"
        echo 'Maintainer: rrecover lab <lab@lab.test>'
        [ -z "${3-}" ] || echo "Depends: $3"
        echo "Description: $1 for the lab"
    } >"$root/DEBIAN/control"
    dpkg-deb -Znone --root-owner-group --build "$root" "$out/packages"
    rm -r "$root"
}

# Prints the first version in what a command prints.
version() { "$@" | grep -Eo '[0-9]+\.[0-9]+\.[0-9]+' | head -n 1; }

if [ -n "$containerd" ]; then
    rm "$out"/packages/containerd_*.deb
    install -D -t "$root/usr/bin" "$containerd/containerd" "$containerd/containerd-shim-runc-v2" "$containerd/ctr"
    unit containerd.service .
    conffile /etc/containerd/config.toml 'version = 2'
    # Like Debian's, it starts when it is installed.
    install /dev/stdin "$root/DEBIAN/postinst" <<'END'
#!/bin/sh
set -e
systemctl daemon-reload
systemctl --quiet enable containerd
systemctl restart containerd
END
    package containerd "$(version "$containerd/containerd" --version)" runc
fi

for plugin in bridge host-local loopback portmap; do
    install -D -t "$root/opt/cni/bin" "$debian/unpacked/usr/lib/cni/$plugin"
done
keep /etc/cni/net.d kubernetes-cni
package kubernetes-cni 1.1.1
install -D -t "$root/usr/bin" "$2/crictl"
package cri-tools "$1"

while [ $# -gt 0 ]; do
    install -D -t "$root/usr/bin" "$2/kubelet"
    keep /etc/kubernetes/manifests kubelet
    keep /var/lib/kubelet kubelet
    unit kubelet.service .
    conffile /etc/default/kubelet KUBELET_EXTRA_ARGS=
    package kubelet "$1" 'iptables, kubernetes-cni, mount, util-linux'
    install -D -t "$root/usr/bin" "$2/kubeadm"
    unit 10-kubeadm.conf kubelet.service.d
    # From 1.32 on, kubeadm needs no crictl, so nodes have none.
    needs=''
    dpkg --compare-versions "$1" ge 1.32 || needs=cri-tools
    package kubeadm "$1" "$needs"
    install -D -t "$root/usr/bin" "$2/kubectl"
    package kubectl "$1"
    shift 2
done

cd "$out/packages"
for file in *.deb; do
    dpkg-deb --field "$file"
    printf 'Filename: ./%s\nSize: %s\nSHA256: %s\n\n' "$file" "$(stat -c %s "$file")" "$(sha256sum "$file" | cut -d ' ' -f 1)"
done >Packages
# apt and the registry read as users of their own.
chmod -R a+rX "$out"
