# shellcheck shell=sh
# Gives the kubelet its certificate (standard input) and key, as it keeps them itself: in one file, to
# which a link points.
: inputs "${config-} ${directory-} ${kubelet-}"

set -eu
umask 077
# Else each `openssl x509` first reads all CAs of the system, which takes six times as long as its work.
export SSL_CERT_FILE=/dev/null
pki=$kubelet/pki
current=$pki/kubelet-client-current.pem
key=$directory/kubelet-key.pem
new=$pki/kubelet-client-$(date -u +%Y-%m-%d-%H-%M-%S).pem
{ cat && cat "$key"; } >"$new"
[ "$(openssl x509 -in "$new" -noout -pubkey)" = "$(openssl pkey -in "$new" -pubout)" ] || {
	echo "the certificate does not fit its key" >&2
	exit 1
}
ln -s "$new" "$current.new"
mv -T "$current.new" "$current"

# kubeadm once wrote the first certificate into the file itself, where it never changes.
conf=$config/kubelet.conf
if grep -q '^ *client-certificate-data: ' "$conf"; then
	sed -e "s#^\( *client-certificate\)-data: .*#\1: $current#" \
		-e "s#^\( *client-key\)-data: .*#\1: $current#" "$conf" >"$conf.new"
	mv "$conf.new" "$conf"
fi
rm "$key"
relabel "$new" "$current" "$conf"
sync_disks "$pki" "$config"
