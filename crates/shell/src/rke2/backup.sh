# shellcheck shell=sh
# Adds RKE2's units and binaries to a backup. An agent has them too.
files="$files /etc/systemd/system/rke2* /usr/local/lib/systemd/system/rke2* /usr/lib/systemd/system/rke2*"
files="$files /etc/default/rke2-* /etc/sysconfig/rke2-*"
binaries="$binaries rke2 rke2-killall.sh rke2-uninstall.sh"
