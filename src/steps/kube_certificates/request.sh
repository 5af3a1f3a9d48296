# shellcheck shell=sh
# Makes a key for this host's kubelet, which it never leaves, and prints the signing request. Follows
# keep.sh.
: inputs "${directory-} ${node-}"

key=$directory/kubelet-key.pem
openssl ecparam -name prime256v1 -genkey -noout -out "$key"
openssl req -new -key "$key" -subj "/O=system:nodes/CN=system:node:$node" -config /dev/stdin <<END
[req]
distinguished_name = name
[name]
END
