# shellcheck shell=sh
# Installs a signed certificate (standard input) and its key, after verifying that they match each other and the CA.
# Requires ca.sh. `owned` is a directory that is given to the owner even if it already exists; it may be empty.
: inputs "${ca-} ${check_seconds-} ${directory-} ${host-} ${kind-} ${own_ca-} ${own_certificate-} ${own_key-}"
: inputs "${owned-} ${owner-} ${pending-}"

set -eu
umask 077
# Otherwise each `openssl x509` loads all system CAs first, which takes six times as long as its actual work.
export SSL_CERT_FILE=/dev/null
key=$directory/pki/$kind-$host-key.pem.new
certificate=$directory/pki/$kind-$host.pem.new
cat >"$certificate"
printf '%s' "$ca" >"$directory/pki/ca.pem.new"
openssl verify -partial_chain -CAfile "$directory/pki/ca.pem.new" -untrusted "$certificate" "$certificate" >&2 ||
	fail "the new certificate of $kind-$host is not valid on this host: check the clocks and the CA's expiry date"
openssl x509 -in "$certificate" -noout -checkend "${check_seconds?}" >/dev/null ||
	fail "the new certificate of $kind-$host would expire within 30 days: raise certificates_duration"
[ "$(openssl x509 -in "$certificate" -noout -pubkey)" = "$(openssl pkey -in "$key" -pubout)" ] ||
	fail "the certificate of $kind-$host does not match its key"

id "$owner" >/dev/null 2>&1 || owner=root
for parent in "${own_ca%/*}" "${own_certificate%/*}" "${own_key%/*}"; do
	[ ! -d "$parent" ] || continue
	# Kubespray restricts access to the parent directory too.
	[ "$parent" != /etc/ssl/etcd/ssl ] || [ -d "${parent%/*}" ] || install -d -m 0700 -o "$owner" "${parent%/*}"
	(umask 022 && mkdir -p "${parent%/*}")
	mkdir -m 0700 "$parent"
	chown "$owner" "$parent"
	relabel "${parent%/*}" "$parent"
done
[ -z "$owned" ] || chown "$owner" "$owned"

# put NEW TARGET: saves the old TARGET, then replaces it atomically
put() {
	if exists "$2"; then
		[ -e "$directory/pki/${2##*/}" ] || cp -pP "$2" "$directory/pki/"
	fi
	cp "$1" "$2.new"
	chmod 0640 "$2.new"
	chown "$owner" "$2.new"
	mv "$2.new" "$2"
	relabel "$2"
}
# An interruption between these files leaves a mismatched pair, which the next check detects.
if ! cmp -s "$directory/pki/ca.pem.new" "$own_ca"; then
	put "$directory/pki/ca.pem.new" "$own_ca"
	# Move the previous CA's key aside: members would reject anything that this host signed with it.
	own_ca_key=$(ca_key_of "$own_ca")
	if [ -e "$own_ca_key" ] && ! cat "$own_ca" "$certificate" | certificate_of "$own_ca_key" >/dev/null; then
		mv "$own_ca_key" "$directory/pki/"
	fi
fi
put "$key" "$own_key"
put "$certificate" "$own_certificate"
rm "$key" "$certificate" "$directory/pki/ca.pem.new"
sync_disks "$directory" "$own_ca" "$own_key" "$own_certificate"
[ -z "${pending?}" ] || rm "$pending"
