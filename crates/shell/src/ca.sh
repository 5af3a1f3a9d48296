# shellcheck shell=sh
# Finds the key of a CA and the certificate that it belongs to, and issues certificates for etcd's user `root`.

# ca_key_of FILE: prints the path of the private key that is stored next to the CA certificate FILE.
ca_key_of() {
	for found in "${1%.pem}-key.pem" "${1%.*}.key" "${1%.*}-key.pem" "${1%/*}/ca-key.pem" "${1%/*}/ca.key" "${1%/*}/ca/ca.key"; do
		[ ! -e "$found" ] || { echo "$found" && return; }
	done
	echo "${1%.*}-key.pem"
}

# certificate_of KEY: prints the certificate on standard input that matches the key. A file may hold a root and an
# intermediate CA in any order.
certificate_of() {
	public=$(openssl pkey -in "$1" -passin pass: -pubout 2>/dev/null </dev/null) || return 1
	pem=
	while IFS= read -r line || [ -n "$line" ]; do
		pem="$pem$line
"
		case $line in *'-END CERTIFICATE-'*) ;; *) continue ;; esac
		# Without SSL_CERT_FILE, openssl first loads all system CAs, which takes six times as long as the work itself.
		if [ "$public" = "$(printf %s "$pem" | SSL_CERT_FILE=/dev/null openssl x509 -noout -pubkey 2>/dev/null)" ]; then
			printf %s "$pem"
			return
		fi
		pem=
	done
	return 1
}

# With authentication on, etcd takes the common name of a client's certificate for its user, and always has a user `root`.

# root_identity CA_FILE: prints a new key and its certificate for that user, valid for a day. Nothing is written.
root_identity() (
	export SSL_CERT_FILE=/dev/null
	ca_key=$(ca_key_of "$1")
	ca=$(certificate_of "$ca_key" <"$1") && key=$(openssl ecparam -genkey -noout -name prime256v1) || exit
	printf '%s\n' "$key"
	printf '%s\n' "$key" | openssl req -new -key /dev/stdin -subj /CN=root -config /dev/fd/5 5<<-END |
		[req]
		distinguished_name = name
		[name]
	END
		openssl x509 -req -sha256 -days 1 -set_serial "0x$(openssl rand -hex 16)" -CAkey "$ca_key" \
			-CA /dev/fd/5 -extfile /dev/fd/6 2>/dev/null 5<<-CA 6<<-END
				$ca
			CA
				extendedKeyUsage = clientAuth
			END
)

# trust_new_root DIRECTORY: creates a self-signed certificate for `root`, for a temporary etcd that runs in DIRECTORY on
# a copy of the data. Sets etcd's flags in $root_flags and etcdctl's variables in $root_variables.
# shellcheck disable=SC2034
trust_new_root() {
	openssl req -x509 -newkey rsa:2048 -nodes -days 1 -subj /CN=root -keyout "$1/root.key" -out "$1/root.crt" 2>/dev/null || return
	root_flags='--cert-file root.crt --key-file root.key --trusted-ca-file root.crt --client-cert-auth'
	root_variables='ETCDCTL_CERT=root.crt ETCDCTL_KEY=root.key ETCDCTL_INSECURE_SKIP_TLS_VERIFY=true'
}
