# shellcheck shell=sh
files="$files /etc/systemd/system/rke2* /usr/local/lib/systemd/system/rke2* /usr/lib/systemd/system/rke2*"
binaries="$binaries rke2"
