# shellcheck shell=sh
# Checks a certificate on this host against the CA on standard input. Prints `valid` if it is valid, then whether the
# host's own CA file is that CA (`ca=same` or `ca=other`), then the certificate.
: inputs "${certificate-} ${check_seconds-} ${key-} ${own_ca-}"

set -eu
umask 077
# Otherwise each `openssl x509` loads all system CAs first, which takes six times as long as its actual work.
export SSL_CERT_FILE=/dev/null
ca=$(mktemp)
remove_at_exit "$ca"
cat >"$ca"

# As in etcd, the trusted CA need not be a root CA.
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
