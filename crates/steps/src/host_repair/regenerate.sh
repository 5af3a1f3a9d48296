# shellcheck shell=sh
# Has kubeadm create a file again. Standard input: kubeadm's configuration. Runs after keep.sh. Inputs:
#   phase      the words after `kubeadm init phase`
#   target     the file; for a certificate, `companion` is its key or the reverse
#   server     the URL that a kubeconfig had; empty if it is unknown
: inputs "${companion-} ${config_dir-} ${directory-} ${kubelet_cert_dir-} ${phase-} ${server-} ${target-}"

work=$(mktemp -d "$directory/kubeadm.XXXXXX")
trap 'rm -rf "$work"' EXIT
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

if [ -n "$server" ]; then
	URL=$server awk '/^ *server: / { sub(/server: .*/, "server: "); $0 = $0 ENVIRON["URL"] } 1' "$target" >"$work/edited"
	cat "$work/edited" >"$target"
fi

# kubeadm embeds the kubelet's first certificate, where it would never be rotated.
if [ "$phase" = 'kubeconfig kubelet' ]; then
	umask 077
	current=$kubelet_cert_dir/kubelet-client-current.pem
	new=${current%current.pem}$(date -u +%Y-%m-%d-%H-%M-%S).pem
	keep "$current" "$new"
	mkdir -p "${current%/*}"
	for field in certificate key; do sed -n "s/^ *client-$field-data: *//p" "$target" | base64 -d; done >"$new"
	ln -sfn "$new" "$current"
	sed -i -E "s#^( *client-(certificate|key))-data: .*#\1: $current#" "$target"
	set -- "$@" "$new" "$current"
fi
relabel "$@"
sync_disks "$@"
