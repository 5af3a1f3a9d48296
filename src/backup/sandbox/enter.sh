# shellcheck shell=sh
# Runs a command in the sandbox's namespaces. Variables:
#   process   the PID of the sandbox's first process
#   bin_dir   the directory that is searched for binaries first
#   inside    the command
: inputs "${bin_dir-} ${inside-} ${process-}"

PATH=$bin_dir:$PATH:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
# Files that the command leaves vanish with the sandbox. An operator's kubectl defaults must not change its meaning.
HOME=/mnt TMPDIR=/mnt KUBECONFIG=/mnt/kubeconfig KUBERC=off
export PATH HOME TMPDIR KUBECONFIG KUBERC
unset http_proxy https_proxy all_proxy HTTP_PROXY HTTPS_PROXY ALL_PROXY
# Another process may have its number by now.
[ -e "/proc/$process/root/mnt/kubeconfig" ] || {
	echo 'the sandbox has stopped' >&2
	exit 1
}
exec nsenter --target "$process" --mount --net --ipc --pid sh -c "cd /mnt || exit; $inside"
