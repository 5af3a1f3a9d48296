# shellcheck shell=sh
# Runs `kubeadm join`. Standard input: the discovery kubeconfig, a line `---- join`, then kubeadm's configuration. The
# module sets directory, bin_dir and limit.
: inputs "${bin_dir-} ${directory-} ${limit-}"

PATH=$bin_dir:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
export PATH LC_ALL=C
unset http_proxy https_proxy all_proxy HTTP_PROXY HTTPS_PROXY ALL_PROXY
umask 077
mkdir -p -- "$directory" && cd "$directory" || exit 1

# Keep running if the SSH connection is lost: a partial join is worse than none.
trap '' HUP PIPE
trap 'rm -f -- "$directory/discovery.conf" "$directory/join.yaml"' EXIT
file=discovery.conf
: >"$file"
while IFS= read -r line; do
	case $line in
	'---- join') file=join.yaml && : >"$file" ;;
	*) printf '%s\n' "$line" >>"$file" ;;
	esac
done
umask 022
systemctl enable --quiet kubelet.service || exit 1
# Skip preflight: the software was copied from a working node, and preflight would demand crictl and empty directories.
timeout -k 10 "$limit" kubeadm join --config join.yaml --skip-phases=preflight >kubeadm.log 2>&1 </dev/null
code=$?
[ "$code" = 0 ] || cat kubeadm.log >&2
exit "$code"
