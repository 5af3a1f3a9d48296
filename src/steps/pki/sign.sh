# shellcheck shell=sh disable=SC2154
# Signs the request on standard input with this host's etcd CA and prints the certificate.
# Nothing stays on this host. The module sets: ca ca_key names days.
set -eu
umask 077
# Else each `openssl x509` first reads all CAs of the system, which takes six times as long as its work.
export SSL_CERT_FILE=/dev/null
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
cat >"$scratch/request.pem"
cat >"$scratch/extensions" <<END
basicConstraints = CA:FALSE
keyUsage = digitalSignature, keyEncipherment
extendedKeyUsage = clientAuth, serverAuth
subjectKeyIdentifier = hash
authorityKeyIdentifier = keyid, issuer
subjectAltName = $names
END
openssl x509 -req -sha256 -in "$scratch/request.pem" -days "$days" \
	-CA "$ca" -CAkey "$ca_key" -set_serial "0x$(openssl rand -hex 16)" \
	-extfile "$scratch/extensions" 2>"$scratch/log" || {
	cat "$scratch/log" >&2
	exit 1
}
