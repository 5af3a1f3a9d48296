# shellcheck shell=sh
# Has kubeadm create a file again. Standard input: kubeadm's configuration. Runs after keep.sh. Inputs:
#   phase      the words after `kubeadm init phase`
#   target     the file; for a certificate, `companion` is its key or the reverse
#   server     the URL that a kubeconfig had; empty if it is unknown
: inputs "${companion-} ${config_dir-} ${directory-} ${kubelet_cert_dir-} ${phase-} ${server-} ${target-}"

work=$(mktemp -d "$directory/kubeadm.XXXXXX")
remove_at_exit "$work"
cat >"$work/config.yaml"

# kubeadm keeps a certificate or kubeconfig that exists, however damaged.
[ "$phase" != 'kubeconfig kubelet' ] || target=$config_dir/kubelet.conf
set -- "$target" ${companion:+"$companion"}
keep "$@"
for path; do ! exists "$path" || mv -- "$path" "$work/"; done
# shellcheck disable=SC2086 # several words
if ! kubeadm init phase $phase --config "$work/config.yaml" >"$work/log" 2>&1 </dev/null || [ ! -s "$target" ]; then
	for path; do ! exists "$work/${path##*/}" || mv -- "$work/${path##*/}" "$path"; done
	grep -m 1 '^error' "$work/log" >&2 || tail -n 1 "$work/log" >&2
	exit 1
fi

[ -z "$server" ] || set_server "$target" "$server"

# kubeadm embeds the kubelet's first certificate, where it would never be rotated.
if [ "$phase" = 'kubeconfig kubelet' ]; then
	umask 077
	current=$kubelet_cert_dir/kubelet-client-current.pem
	new=${current%current.pem}$(date -u +%Y-%m-%d-%H-%M-%S).pem
	keep "$current" "$new"
	mkdir -p "${current%/*}"
	{ embedded client-certificate "$target" && embedded client-key "$target"; } >"$new"
	ln -sfn "$new" "$current"
	use_client_file "$target" "$current"
	set -- "$@" "$new" "$current"
fi
relabel "$@"
sync_disks "$@"
