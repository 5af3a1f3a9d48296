# shellcheck shell=sh
# Checks the certificate on standard input against its request, and stores it in `pending`: as `$file.crt`, or in the
# kubeconfig `$file.signed`. `name` is the operator's file, and `ca` is below `certs`.
: inputs "${ca-} ${certs-} ${file-} ${name-} ${pending-}"

set -eu
umask 077
cd "$pending"
cat >"$file.crt"
refuse() {
	printf '%s\n%s\n' "$name $1" "sign its request with the key of $certs/$ca, then run the same command again" >&2
	exit 3
}
[ "$(openssl x509 -in "$file.crt" -noout -pubkey)" = "$(openssl req -in "$file.csr" -noout -pubkey)" ] ||
	refuse 'is not the certificate for the current request'
openssl verify -partial_chain -CAfile "$certs/$ca" "$file.crt" >/dev/null 2>&1 ||
	refuse 'is not valid now, or was signed by another CA'
case $file in *.conf)
	sed -e '/certificate-authority-data:/d; /client-certificate-data:/d' \
		-e "s#^\( *\)server: .*#&\n\1certificate-authority-data: $(base64 <"$certs/$ca" | tr -d '\n')#" \
		-e "s#^\( *\)client-key-data: .*#&\n\1client-certificate-data: $(base64 <"$file.crt" | tr -d '\n')#" \
		"$file" >"$file.signed"
	;;
esac
