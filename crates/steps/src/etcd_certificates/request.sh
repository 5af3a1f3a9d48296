# shellcheck shell=sh
# Creates a private key on this host, which it never leaves, and prints the signing request.
#   pending   where to keep the key until a later run receives its certificate; may be empty
#   key_type  the size of an RSA key in bits, the name of a curve, or ed25519
: inputs "${directory-} ${extensions-} ${host-} ${key_type-} ${kind-} ${pending-} ${subject-}"

set -eu
umask 077
mkdir -p "$directory/pki"
chmod 0700 "${directory%/*}" "$directory" "$directory/pki"
key=$directory/pki/$kind-$host-key.pem.new
[ ! -s "$pending" ] || key_type=pending
case $key_type in
pending) cp "$pending" "$key" ;;
[0-9]*) openssl genrsa -out "$key" "$key_type" 2>/dev/null ;;
ed25519) openssl genpkey -algorithm ed25519 -out "$key" ;;
*) openssl ecparam -genkey -noout -name "$key_type" -out "$key" ;;
esac
[ -z "$pending" ] || { mkdir -p "${pending%/*}" && cp "$key" "$pending"; }
openssl req -new -utf8 -key "$key" -subj "$subject" -config /dev/stdin <<END
[req]
distinguished_name = name
req_extensions = extensions
[name]
[extensions]
$extensions
END
