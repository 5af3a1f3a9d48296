# shellcheck shell=sh
# Signs certificates (standard input, each behind a line `file PATH`) again: with the same key, subject, names and
# usages, for as long as before. Each by the authority that has signed it, so that nobody becomes somebody else; what
# none of this host's has signed is left out. The module sets: authorities, their certificates, one a line.
: inputs "${authorities-}"

set -eu
umask 077
# Else each `openssl x509` first reads all CAs of the system, which takes six times as long as its work.
export SSL_CERT_FILE=/dev/null
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
awk '/^file / { name = ++count ".path"; print substr($0, 6) >name; next } { print >(count ".pem") }'
openssl genrsa -out scratch.key 2048 2>/dev/null

# Whether the authority $1 has signed $2, which may have ended. Old versions of openssl know the second way alone.
has_signed() {
	openssl verify -partial_chain -no_check_time -CAfile "$1" "$2" >/dev/null 2>&1 ||
		openssl verify -partial_chain -attime $(($(seconds "$2" startdate) + 1)) -CAfile "$1" "$2" >/dev/null 2>&1
}

seconds() { date -d "$(openssl x509 -in "$1" -noout "-$2" | sed 's/^[^=]*=//')" +%s; }
subject() { openssl x509 -in "$1" -noout -subject -nameopt compat | sed 's/^subject= *//'; }

# What stands behind an extension's name in the text of $1.
extension() {
	printf '%s\n' "$text" | sed -n "/X509v3 $1:/{n;s/^ *//;p;}"
}

sign() {
	key=${2%.*}.key
	[ -s "$key" ] || key=${2%.pem}-key.pem
	text=$(openssl x509 -in "$1" -noout -text)
	{
		echo 'basicConstraints = critical, CA:FALSE'
		# digitalSignature is `Digital Signature` there.
		extension 'Key Usage' | sed 's/ //g; s/\(^\|,\)\(.\)/\1\l\2/g; s/^/keyUsage = critical, /'
		extension 'Extended Key Usage' | sed -e 's/TLS Web Server Authentication/serverAuth/' \
			-e 's/TLS Web Client Authentication/clientAuth/' -e 's/^/extendedKeyUsage = /'
		extension 'Subject Alternative Name' | sed 's/IP Address:/IP:/g; s/^/subjectAltName = /'
	} >extensions
	openssl x509 -in "$1" -noout -pubkey >public.pem
	openssl req -new -key scratch.key -subj "$(subject "$1")" -out request.pem
	openssl x509 -req -sha256 -in request.pem -force_pubkey public.pem -CA "$2" -CAkey "$key" \
		-set_serial "0x$(openssl rand -hex 16)" -extfile extensions -out new.pem \
		-days $((($(seconds "$1" enddate) - $(seconds "$1" startdate)) / 86400 + 1))
	[ "$(subject new.pem)" = "$(subject "$1")" ] || {
		echo "the subject of $(cat "${1%.pem}.path") can't be written anew" >&2
		exit 1
	}
}

for old in [0-9]*.pem; do
	printf '%s\n' "$authorities" | while IFS= read -r authority; do
		has_signed "$authority" "$old" || continue
		sign "$old" "$authority" 2>log || { cat log >&2 && exit 1; }
		sed 's/^/file /' "${old%.pem}.path"
		cat new.pem
		break
	done
done
