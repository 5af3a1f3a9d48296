# shellcheck shell=sh
# Prints the logs that show why a unit or container exited, and writes nothing. Log lines are prefixed with `|-`.
: inputs "${command_seconds-} ${runtime_root-}"

# Drops the runtime's prefix, stack traces and usage texts: they can be so long that they would displace the error.
log_lines() {
	sed 's/^[^ ]* std[a-z]* [FP] //; s/,"stacktrace":".*/}/' |
		grep -avE '^(goroutine |created by |  |$|[[:space:]].*\.(go|s):[0-9]+|[^ ]*\(.*\)$)' |
		tail -n 60 | cut -c 1-1000 | sed 's/^/|-/'
	echo
}

# oom_kill NAME: prints the kernel's last report of a kill for lack of memory in the cgroup whose name contains NAME.
oom_kill() {
	{ dmesg || command timeout "${command_seconds:-5}" journalctl -k -n 2000 --no-pager -o cat; } 2>/dev/null |
		grep -ao 'oom-kill:.*' | grep -a "task_memcg=[^,]*$1" | tail -n 1 | sed 's/^/|oom /'
}

# unit_log UNIT: prints the unit's restart count, and its log with systemd's messages about it.
unit_log() {
	command timeout "${command_seconds:-5}" systemctl show "$1" -p NRestarts 2>/dev/null | sed 's/^NRestarts=/|attempt /'
	oom_kill "/$1.service,"
	command timeout "${command_seconds:-5}" journalctl -u "$1" -n 2000 --no-pager -o cat 2>/dev/null |
		grep -avE '^(I[0-9]{4} |time="[^"]*" level=info|[{]"level":"info")' | log_lines
}

# container_log FILE: prints a container's log with its age in seconds, and the exit status if the runtime has one.
container_log() {
	written=$(stat -L -c %Y -- "$1" 2>/dev/null) || return 0
	printf '|attempt %s\n|written %s\n|age %s\n' "$1" "$written" $(($(date +%s) - written))
	directory=${1%/*}
	for link in /var/log/containers/*_"${directory##*/}"-*.log; do
		[ "$(readlink "$link")" = "$1" ] || continue
		id=${link##*-}
		status=${runtime_root-}/io.containerd.grpc.v1.cri/containers/${id%.log}/status
		status=$(head -n 1 "$status" 2>/dev/null || command timeout "${command_seconds:-5}" crictl inspect -o go-template \
			--template '{"ExitCode":{{.status.exitCode}},"Reason":"{{.status.reason}}"}' "${id%.log}" 2>/dev/null | head -n 1)
		printf '|status %s\n' "$status"
		case $status in *'"ExitCode":137'* | *OOMKilled*) oom_kill "${id%.log}" ;; esac
	done
	tail -n 2000 -- "$1" 2>/dev/null | log_lines
}
