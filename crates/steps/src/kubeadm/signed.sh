# shellcheck shell=sh
# Checks the certificate on standard input against its request, and stores it in `pending`: as `$file.crt`, or in the
# kubeconfig `$file.signed`. `name` is the operator's file, and `ca` is below `certs`.
: inputs "${ca-} ${certs-} ${file-} ${name-} ${pending-}"

set -eu
umask 077
cd "$pending"
cat >"$file.crt"
hint="sign its request with the key of $certs/$ca, then run the same command again"
[ "$(openssl x509 -in "$file.crt" -noout -pubkey)" = "$(openssl req -in "$file.csr" -noout -pubkey)" ] ||
	refuse "$name is not the certificate for the current request" "$hint"
openssl verify -partial_chain -CAfile "$certs/$ca" "$file.crt" >/dev/null 2>&1 ||
	refuse "$name is not valid now, or was signed by another CA" "$hint"
case $file in *.conf) with_certificates "$file" "$certs/$ca" "$file.crt" >"$file.signed" ;; esac
