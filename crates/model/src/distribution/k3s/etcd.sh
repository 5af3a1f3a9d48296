# shellcheck shell=sh
# Lists the configuration files of a k3s or RKE2 server, from which it generates etcd's at each start.
: inputs "${deployment-} ${unit-}"
: outputs "${server_files-}"

if [ "$deployment" = embedded ]; then
	server_files="/etc/rancher/${unit%-server}/config.yaml /etc/rancher/${unit%-server}/config.yaml.d/*"
fi
