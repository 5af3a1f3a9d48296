# shellcheck shell=sh
# What a server of k3s or RKE2 keeps next to etcd's certificates. Without its token, no snapshot can be read.
: inputs "${cert_dir-}"

case ${cert_dir-} in
*/tls/etcd) server=${cert_dir%/tls/etcd} ;;
*) server=/var/lib/rancher/k3s/server ;;
esac
files="$files /etc/rancher /etc/systemd/system/k3s* $server/*token $server/tls $server/cred $server/manifests"
binaries="$binaries k3s"
PATH=$PATH:/opt/rke2/bin
