# shellcheck shell=sh
# Runs a command in the sandbox's namespaces. Variables:
#   process   the PID of the sandbox's first process
#   inside    the command
: inputs "${inside-} ${process-}"

# Files that the command leaves vanish with the sandbox. An operator's kubectl defaults must not change its meaning.
HOME=/mnt TMPDIR=/mnt KUBECONFIG=/mnt/kubeconfig KUBERC=off
export HOME TMPDIR KUBECONFIG KUBERC
# A distribution may define `kubectl` in client.sh. Another process may have its number by now.
[ -e "/proc/$process/root/mnt/kubeconfig" ] || fail 'the sandbox has stopped'
exec nsenter --target "$process" --mount --net --ipc --pid sh -c "cd /mnt || exit; [ ! -e client.sh ] || . ./client.sh; $inside"
