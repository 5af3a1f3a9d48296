# shellcheck shell=sh
# The server of k3s or RKE2 writes etcd's configuration file at each start, from its own.
: inputs "${deployment-} ${unit-}"
: outputs "${server_files-}"

if [ "$deployment" = embedded ]; then
	server_files="/etc/rancher/${unit%-server}/config.yaml /etc/rancher/${unit%-server}/config.yaml.d/*"
fi
