# shellcheck shell=sh
files="$files /etc/k0s /etc/systemd/system/k0s* /var/lib/k0s/pki /var/lib/k0s/manifests"
binaries="$binaries k0s"
