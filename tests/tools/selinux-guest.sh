#!/bin/sh
# Prints a directory with a Debian guest for qemu whose files have SELinux labels: vmlinuz, initrd.img and disk.img.
# `key` logs in as root, and `known_hosts` has its host key. It is built once, which needs root.
set -eu

cache=${RRECOVER_CACHE:-$HOME/.cache/rrecover}
target=$cache/selinux-guest-$(cksum <"$0" | cut -d ' ' -f 1)

build() {
	root=$1/root
	# shellcheck disable=SC2016 # apt's own variables
	mirror=$(apt-get indextargets --format '$(SITE) $(LABEL)' | sed -n 's/ Debian$//p' | head -n 1)
	packages=linux-image-cloud-amd64,systemd-sysv,dbus,openssh-server,sudo,iproute2,procps,openssl,curl,selinux-policy-default
	debootstrap --variant=minbase --include=$packages bookworm "$root" ${mirror:+"$mirror"}
	ssh-keygen -q -t ed25519 -N '' -f "$1/key"
	install -D -m 0600 "$1/key.pub" "$root/root/.ssh/authorized_keys"
	sed 's/^/* /' "$root/etc/ssh/ssh_host_ed25519_key.pub" >"$1/known_hosts"
	rm "$root/etc/hostname" "$root/etc/resolv.conf"
	# The address that qemu forwards ports to.
	printf '%s\n' '[Match]' Name=eth0 '[Network]' Address=10.0.2.15/24 >"$root/etc/systemd/network/eth0.network"
	chroot "$root" systemctl enable systemd-networkd
	unshare --root="$root" --mount-proc setfiles -F -e /proc /etc/selinux/default/contexts/files/file_contexts /
	cp -L "$root/vmlinuz" "$root/initrd.img" "$1"
	mke2fs -q -t ext4 -d "$root" "$1/disk.img" 4G
	rm -rf --one-file-system "$root"
}

if [ ! -d "$target" ]; then
	mkdir -p "$cache"
	work=$(mktemp -d "$target.XXXXXX")
	trap 'rm -rf --one-file-system "$work"' EXIT
	build "$work" >&2
	mv -T "$work" "$target"
fi
printf '%s\n' "$target"
