# Stops the cluster's services on a host, and prints an archive of it without its identity and its login.
set -eu
{
    systemctl stop kubelet
    crictl pods --quiet | xargs -r crictl --timeout 60s rmp --force
    systemctl stop containerd
    [ ! -e /etc/etcd.env ] || systemctl stop etcd
} >&2
tar --create --directory / --sparse --numeric-owner --anchored --warning no-file-ignored --exclude etc/ssh \
    --exclude etc/machine-id --exclude etc/hosts --exclude etc/hostname --exclude etc/resolv.conf \
    --exclude var/log/journal etc opt root usr/local usr/libexec var/lib var/log
