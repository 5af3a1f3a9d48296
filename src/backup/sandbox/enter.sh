# shellcheck shell=sh
# Runs a command beside the twin. Set before:
#   process   the twin's first one
#   bin_dir   where programs are looked for first
#   inside    what runs
: inputs "${bin_dir-} ${inside-} ${process-}"

PATH=$bin_dir:$PATH:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
# What it leaves behind goes with the twin. An operator's own defaults for kubectl must not change what a command means.
HOME=/mnt TMPDIR=/mnt KUBECONFIG=/mnt/kubeconfig KUBERC=off
export PATH HOME TMPDIR KUBECONFIG KUBERC
unset http_proxy https_proxy all_proxy HTTP_PROXY HTTPS_PROXY ALL_PROXY
# Another process may have its number by now.
[ -e "/proc/$process/root/mnt/kubeconfig" ] || {
	echo 'the sandbox has stopped' >&2
	exit 1
}
exec nsenter --target "$process" --mount --net --ipc --pid sh -c "cd /mnt || exit; $inside"
