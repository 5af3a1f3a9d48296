# shellcheck shell=sh
# Adds the files of a k3s or RKE2 server to a backup. Without the server's token, no snapshot can be read.
: inputs "${cert_dir-} ${server_config-} ${server_root-}"
: outputs "${archives-}"

case ${cert_dir-} in
*/tls/etcd) server=${cert_dir%/tls/etcd} ;;
*) server=/var/lib/rancher/k3s/server ;;
esac
[ ! -d "${server_root-}/server/tls" ] || server=$server_root/server
files="$files ${server_config-} /etc/rancher /etc/systemd/system/k3s* $server/*token $server/tls $server/cred $server/manifests"
files="$files ${server%/*}/agent/etc/containerd/*.tmpl"
binaries="$binaries k3s"
# An offline installation has its images here. RKE2 also takes its kubelet and containerd from them.
archives="${archives-} ${server%/*}/agent/images"
append_path /opt/rke2/bin
