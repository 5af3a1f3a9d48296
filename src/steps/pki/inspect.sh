# shellcheck shell=sh
# Checks a certificate of this host against the CA on standard input. Prints `valid` if it is, whether the host has the same
# CA, and the certificate.
: inputs "${certificate-} ${check_seconds-} ${key-} ${own_ca-}"

set -eu
: "${certificate?}" "${key?}" "${own_ca?}" "${check_seconds?}"
umask 077
# Else each `openssl x509` first reads all CAs of the system, which takes six times as long as its work.
export SSL_CERT_FILE=/dev/null
ca=$(mktemp)
trap 'rm -f "$ca"' EXIT
cat >"$ca"

# As for etcd, a CA that is trusted need not be a root.
is_valid() {
	[ -s "$certificate" ] && [ -s "$key" ] &&
		openssl verify -partial_chain -CAfile "$ca" -untrusted "$certificate" "$certificate" &&
		openssl x509 -in "$certificate" -noout -checkend "$check_seconds" &&
		[ "$(openssl x509 -in "$certificate" -noout -pubkey)" = "$(openssl pkey -in "$key" -pubout)" ]
}

if is_valid >/dev/null 2>&1; then echo valid; fi
if cmp -s "$ca" "$own_ca"; then
	echo ca=same
elif [ -s "$own_ca" ]; then
	echo ca=other
fi
[ ! -s "$certificate" ] || sed -n '/-BEGIN CERTIFICATE-/,/-END CERTIFICATE-/p' "$certificate"
