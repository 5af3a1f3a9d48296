# shellcheck shell=sh
# Lets this host's kubeconfigs lead to other API servers; its kubelet is stopped then. The module sets:
# config_dir kubelet admin, each a URL, or empty where it stays.
: inputs "${admin-} ${config_dir-} ${kubelet-}"

set -eu
lead() {
	[ -n "$2" ] && [ -f "$config_dir/$1.conf" ] || return 0
	new=$config_dir/.$1.conf.new
	cp -p -- "$config_dir/$1.conf" "$new"
	sed "s#^\( *server: \).*#\1$2#" "$config_dir/$1.conf" >"$new"
	mv -- "$new" "$config_dir/$1.conf"
	relabel "$config_dir/$1.conf"
}
lead admin "$admin"
lead kubelet "$kubelet"
[ -z "$kubelet" ] || systemctl stop kubelet.service
