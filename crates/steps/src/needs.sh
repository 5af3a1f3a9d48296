# shellcheck shell=sh
# Prints a line for each need of a plan that this host does not meet. Read-only. Requires on_host.sh.
: inputs "${config_dir-} ${configured_by-} ${data_parent-} ${deployment-} ${env_file-} ${joins-} ${kube_cert_dir-}"
: inputs "${kubeconfig-} ${pod-} ${unit-} ${wal_dir-} ${kubeadm_files-} ${etcd_settings-}"

: "${deployment?}" "${pod?}" "${unit?}" "${env_file?}" "${etcd_settings?}" "${configured_by?}" "${wal_dir?}"
# The directory that the data is renamed in; empty if there is no data to move.
: "${data_parent?}"
# "yes" on a host that gets its configuration from a peer.
: "${joins?}"

need_binary() { command -v "$1" >/dev/null || echo "\`$1\` is not installed"; }

need_file() { [ -f "$1" ] || echo "$1 is missing"; }

# Checks that the path is writable, or its nearest existing ancestor if the path does not exist.
need_writable() {
	path=$1
	while [ -n "$path" ] && [ ! -e "$path" ]; do path=${path%/*}; done
	[ -w "${path:-/}" ] || echo "${path:-/} is read-only or immutable"
}

need_creatable() { [ -e "$1" ] || need_writable "${1%/*}"; }

need_replaceable() { need_writable "$(dirname "$(readlink -f "$1" || echo "$1")")"; }

need_movable_data() {
	[ -z "$data_parent" ] || need_writable "$data_parent"
	[ -n "$wal_dir" ] || return 0
	need_writable "${wal_dir%/*}"
	! awk -v "path=$(readlink -f "$wal_dir")" '$5 == path { found = 1 } END { exit !found }' /proc/self/mountinfo ||
		echo "$wal_dir (ETCD_WAL_DIR) is a mount point, where etcd cannot create a WAL: use a subdirectory"
}

need_configuration() {
	case $deployment in host | '') ;; *) return 0 ;; esac
	[ "$joins" = yes ] || [ -n "$etcd_settings" ] || echo "etcd has no configuration in its unit or in $env_file"
	for file in ${configured_by:-$env_file}; do
		# Skip files that are never changed: a package's unit, and files without the member's identity.
		case $file in /lib/* | /usr/lib/*) continue ;; esac
		[ ! -e "$file" ] || grep -qi initial.cluster "$file" || continue
		need_writable "$file"
		need_replaceable "$file"
	done
}

need_unit() {
	[ "$deployment$pod$joins" = hostno ] || return 0
	case $(unit_property "$unit" LoadState) in
	masked) echo "the unit \`$unit\` is masked" ;;
	not-found) echo "there is no unit \`$unit\`" ;;
	esac
}

need_administrator() {
	[ "$kubeconfig" != "$config_dir/controller-manager.conf" ] || echo "the plan needs an administrator: copy admin.conf to $config_dir"
}

need_node_directories() {
	need_writable "$config_dir"
	need_writable "$kubeadm_files"
}

# need_kubeadm_renewal SECONDS: applies only if apiserver.crt exists (a control plane) and expires within SECONDS.
need_kubeadm_renewal() {
	[ -d "$kube_cert_dir" ] || kube_cert_dir=$config_dir/pki
	[ -s "$kube_cert_dir/apiserver.crt" ] && command -v openssl >/dev/null || return 0
	! openssl x509 -noout -checkend "$1" -in "$kube_cert_dir/apiserver.crt" >/dev/null || return 0
	need_binary kubeadm
	need_writable "$kube_cert_dir"
}

# need_module NAME PEER: checks that a kernel module is loaded, or can be. A package may still bring `modprobe` itself.
need_module() {
	[ -d "/sys/module/$1" ] || ! command -v modprobe >/dev/null || timeout 20 modprobe -n -q "$1" ||
		echo "kernel $(uname -r) lacks the module \`$1\`, which $2 has loaded: install its package, such as kernel-modules-extra"
}

# need_like_node PEER PARTS: PARTS is the list of PEER's parts.
need_like_node() {
	printf '%s\n' "$2" | while IFS='	' read -r word value; do
		case $word in
		program | file | own) need_creatable "$value" ;;
		tool) need_binary "$value" ;;
		module) need_module "$value" "$1" ;;
		swap) [ "$(wc -l </proc/swaps)" -le 1 ] || echo "swap is on here but off on $1: the kubelet would not start" ;;
		esac
	done
}

# need_shared_files PEER MISSING: reports the files that PEER lacks, unless this host has joined and so has its own.
need_shared_files() {
	[ ! -f "$config_dir/kubelet.conf" ] || return 0
	printf '%s\n' "$2" | while IFS= read -r path; do
		[ -z "$path" ] || echo "a control plane needs $path, which is missing on $1"
	done
	case $2 in *ca.key*) echo "if the CA is external, add \`-e kube_signing_dir=DIRECTORY\` to get signing requests" ;; esac
}

# note_uncopied PEER PATHS: PATHS has a line for each of PEER's files that is not copied.
note_uncopied() {
	files=$(printf '%s\n' "$2" | while IFS= read -r path; do [ -z "$path" ] || [ -f "$path" ] || printf ', %s' "$path"; done)
	[ -z "$files" ] || echo "note: will not get these files from $1: ${files#, }"
}
