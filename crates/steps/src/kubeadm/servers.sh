# shellcheck shell=sh
# Points this host's kubeconfigs at other API servers, and stops the kubelet if its kubeconfig changed. The module sets
# config_dir, and kubelet and admin: each a URL, or empty to leave that kubeconfig unchanged.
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
