# shellcheck shell=sh
# Signs with a CA of this host and prints the certificate, or nothing if no CA qualifies. Nothing stays on the host.
# Requires ca.sh.
#   input     the type of standard input: `request`, or `certificate` to reuse a certificate's subject and public key
#   cas       the CAs' files, one per line; the first that qualifies signs
#   chain     intermediate CAs that are not in those files, as PEM
#   valid_at  if not empty, only the certificate's issuer qualifies; it was valid at this time, in seconds since 1970
: inputs "${cas-} ${chain-} ${days-} ${extensions-} ${input-} ${valid_at-}"

set -eu
umask 077
# Else each `openssl x509` first reads all CAs of the system, which takes six times as long as its work.
export SSL_CERT_FILE=/dev/null
scratch=$(mktemp -d)
remove_at_exit "$scratch"
cd "$scratch"
cat >input.pem

command -v openssl >/dev/null ||
	refuse 'cannot sign a certificate: there is no openssl on this host' 'install openssl on the host, then run again'

qualifies() {
	[ -s "$1" ] || return 1
	[ -n "$valid_at" ] || return 0
	# Old versions of openssl have only the second option.
	openssl verify -partial_chain -no_check_time -CAfile "$1" input.pem ||
		openssl verify -partial_chain -attime "$valid_at" -CAfile "$1" input.pem || return 1
	ca_key=$(ca_key_of "$1") && certificate_of "$ca_key" <"$1"
}

ca=$(printf '%s\n' "$cas" | while IFS= read -r file; do
	if qualifies "$file" >/dev/null 2>&1; then printf %s "$file" && break; fi
done)
[ -n "$ca" ] || exit 0
ca_key=$(ca_key_of "$ca")
{ cat "$ca" && printf '\n%s' "$chain"; } | certificate_of "$ca_key" >ca.pem ||
	fail "$ca_key is missing, or is not the key of a CA in $ca"

set -- -in input.pem
if [ "$input" = certificate ]; then
	# Before version 3, openssl signs only requests. The certificate's key is not here, so a temporary one signs a request
	# with the same subject, byte for byte.
	openssl ecparam -genkey -noout -name prime256v1 -out temporary.key
	openssl x509 -sha256 -in input.pem -clrext -signkey temporary.key -out temporary.pem
	openssl x509 -sha256 -in temporary.pem -x509toreq -signkey temporary.key -out request.pem
	openssl x509 -in input.pem -noout -pubkey >public.pem
	set -- -in request.pem -force_pubkey public.pem
fi >&2
printf '%s\n' "$extensions" >extensions
openssl x509 -req -sha256 "$@" -days "$days" -CA ca.pem -CAkey "$ca_key" -set_serial "0x$(openssl rand -hex 16)" \
	-extfile extensions
