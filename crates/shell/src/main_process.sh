# shellcheck shell=sh
# is_main_process /proc/PID: whether a container was started with this process. That is PID 1, unless the pod has `hostPID`
# or `shareProcessNamespace`: then neither PID 1 nor the process's parent is in the container's cgroup.
is_main_process() {
	! grep -qs '^NSpid:.*[[:space:]]1$' "$1/status" || return 0
	own_cgroup=$(cat "$1/cgroup" 2>/dev/null) || return
	for other in "$1/root/proc/1" "/proc/$(sed -n 's/^PPid:[[:space:]]*//p' "$1/status" 2>/dev/null)"; do
		other=$(cat "$other/cgroup" 2>/dev/null) && [ "$other" != "$own_cgroup" ] || return
	done
}
