# shellcheck shell=sh
# Installs the certificate from standard input, with its key, in the kubelet's layout: one file behind a symlink.
: inputs "${config-} ${directory-} ${kubelet_cert_dir-} ${kubelet_kubeconfig-}"

set -eu
umask 077
# Skip the system CAs: loading them takes six times as long as the rest of each `openssl x509` call.
export SSL_CERT_FILE=/dev/null
pki=$kubelet_cert_dir
current=$pki/kubelet-client-current.pem
key=$directory/kubelet-key.pem
new=$pki/kubelet-client-$(date -u +%Y-%m-%d-%H-%M-%S).pem
{ cat && cat "$key"; } >"$new"
[ "$(openssl x509 -in "$new" -noout -pubkey)" = "$(openssl pkey -in "$new" -pubout)" ] ||
	fail "the certificate does not match its key"
ln -s "$new" "$current.new"
mv -T "$current.new" "$current"

# Older kubeadm versions embedded the first certificate in kubelet.conf, where it is never rotated.
conf=$kubelet_kubeconfig
[ -z "$(embedded client-certificate "$conf")" ] || use_client_file "$conf" "$current"
rm "$key"
relabel "$new" "$current" "$conf"
sync_disks "$pki" "$config"
