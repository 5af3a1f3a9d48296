# shellcheck shell=sh
# Generates a key for the kubelet, which never leaves this host, and prints the signing request. Runs after keep.sh.
: inputs "${directory-} ${node-}"

key=$directory/kubelet-key.pem
openssl ecparam -name prime256v1 -genkey -noout -out "$key"
openssl req -new -key "$key" -subj "/O=system:nodes/CN=system:node:$node" -config /dev/stdin <<END
[req]
distinguished_name = name
[name]
END
