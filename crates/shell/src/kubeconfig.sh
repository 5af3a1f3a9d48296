# shellcheck shell=sh
# Moves and replaces single fields of a kubeconfig. Rust cannot do that, because the key in it must not leave its host.

# embedded FIELD FILE: prints the PEM that a field such as `client-key` embeds.
embedded() { sed -n "s/^[^#]*$1-data[^A-Za-z0-9]*\([A-Za-z0-9+\/=]*\).*/\1/p" "$2" | base64 -d; }

# The other functions are for the files that kubeadm writes.

# set_server FILE URL
set_server() { rewrite "$1" sed "s#^\( *server: \).*#\1$2#" "$1"; }

# use_client_file FILE PATH: replaces the embedded client certificate and key with the path of a file that has both.
use_client_file() { rewrite "$1" sed -E "s#^( *client-(certificate|key))-data: .*#\1: $2#" "$1"; }

# without_client FILE: prints it without them.
without_client() { sed -E '/^ *client-(certificate|key)-data: /d' "$1"; }

# with_certificates FILE CA CERTIFICATE: prints it with the content of these two files.
with_certificates() {
	sed -e '/certificate-authority-data:/d; /client-certificate-data:/d' \
		-e "s#^\( *\)server: .*#&\n\1certificate-authority-data: $(base64 <"$2" | tr -d '\n')#" \
		-e "s#^\( *\)client-key-data: .*#&\n\1client-certificate-data: $(base64 <"$3" | tr -d '\n')#" "$1"
}
