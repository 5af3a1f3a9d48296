# shellcheck shell=sh
# Signs the request on standard input with this host's etcd CA and prints the certificate.
# Nothing stays on this host. Follows ca.sh.
: inputs "${ca-} ${chain-} ${days-} ${extensions-}"

set -eu
: "${ca?}" "${extensions?}" "${days?}"
# Intermediate CAs that are not in the file $ca, as PEM.
: "${chain?}"
umask 077
# Else each `openssl x509` first reads all CAs of the system, which takes six times as long as its work.
export SSL_CERT_FILE=/dev/null
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
cat >"$scratch/request.pem"
ca_key=$(ca_key_of "$ca")
{ cat "$ca" && printf '\n%s' "$chain"; } | certificate_of "$ca_key" >"$scratch/ca.pem" || {
	echo "$ca_key is missing, or is not the key of a CA in $ca" >&2
	exit 1
}
cat >"$scratch/extensions" <<END
basicConstraints = CA:FALSE
$extensions
subjectKeyIdentifier = hash
authorityKeyIdentifier = keyid, issuer
END
openssl x509 -req -sha256 -in "$scratch/request.pem" -days "$days" \
	-CA "$scratch/ca.pem" -CAkey "$ca_key" -set_serial "0x$(openssl rand -hex 16)" \
	-extfile "$scratch/extensions" 2>"$scratch/log" || {
	cat "$scratch/log" >&2
	exit 1
}
