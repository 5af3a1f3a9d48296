# shellcheck shell=sh
# Signs the request on standard input with this host's authority and prints the certificate. Nothing
# stays on this host.
: inputs "${certs-} ${config-} ${days-}"

set -eu
umask 077
# Else each `openssl x509` first reads all CAs of the system, which takes six times as long as its work.
export SSL_CERT_FILE=/dev/null
[ -d "$certs" ] || certs=$config/pki
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
cat >"$scratch/request.pem"
cat >"$scratch/extensions" <<END
basicConstraints = critical, CA:FALSE
keyUsage = critical, digitalSignature, keyEncipherment
extendedKeyUsage = clientAuth
authorityKeyIdentifier = keyid
END
openssl x509 -req -sha256 -in "$scratch/request.pem" -days "$days" \
	-CA "$certs/ca.crt" -CAkey "$certs/ca.key" -set_serial "0x$(openssl rand -hex 16)" \
	-extfile "$scratch/extensions" 2>"$scratch/log" || {
	cat "$scratch/log" >&2
	exit 1
}
