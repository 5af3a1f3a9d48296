# shellcheck shell=sh enable=check-unassigned-uppercase
# Finds and restarts the container of a static pod by its main process, so that no client of any
# container runtime is needed: the kubelet starts again what ends. PROCESS and WAIT are set by lines
# before these; with AT_ONCE, the process gets no time to finish its requests.
: inputs "${AT_ONCE-} ${PROCESS-} ${WAIT-}"

# The kernel keeps fifteen letters of a process's name.
comm=$(printf '%.15s' "$PROCESS")

# `PID START` of each main process of that name in a container of the kubelet's.
mains() {
	for found in /proc/[0-9]*; do
		read -r name 2>/dev/null <"$found/comm" || continue
		[ "$name" = "$comm" ] || continue
		grep -qs kubepods "$found/cgroup" || continue
		# In its own namespace the main process is the first one.
		[ "$(sed -n 's/^NSpid:.*[[:space:]]//p' "$found/status" 2>/dev/null)" = 1 ] || continue
		start=$(sed 's/.*) //' "$found/stat" 2>/dev/null | cut -d ' ' -f 20)
		[ -n "$start" ] && printf '%s %s\n' "${found#/proc/}" "$start"
	done
}

# Whether a main process started before this file was written, so that it cannot have read it as it
# is now. Both times are whole seconds: within one of them nobody can say.
started_before() {
	boot=$(sed -n 's/^btime //p' /proc/stat)
	second=$(getconf CLK_TCK 2>/dev/null || echo 100)
	written=$(stat -L -c %Y -- "$1") || return 1
	mains | while read -r _ start; do
		[ "$((boot + start / second + 1))" -lt "$written" ] && echo x
	done | grep -q x
}

# The last line that the pod's newest container has logged, without the runtime's prefix.
last_log_line() {
	# shellcheck disable=SC2012 # their names are the kubelet's: no blanks, no line breaks
	log=$(ls -t /var/log/pods/*_"$PROCESS"-*/*/*.log 2>/dev/null | head -n 1)
	[ -z "$log" ] || tail -n 1 "$log" | sed 's/^[^ ]* std[a-z]* [FP] //; s/^/; its last log line: /' | cut -c 1-400
}

# Whether the process has every one of these words among its arguments.
has_arguments() {
	found=/proc/$1
	shift
	for word; do
		tr '\0' '\n' <"$found/cmdline" 2>/dev/null | grep -qFx -e "$word" || return 1
	done
}

# signal NAME OLD: to those of the OLD lines that still run
signal() {
	printf '%s\n' "$2" | while read -r pid start; do
		mains | grep -qFx "$pid $start" && kill -"$1" "$pid" 2>/dev/null
	done
}

# end_if_idle OLD, once a second. An API server that has stopped listening waits only for watches, which never end. It
# gets three seconds for other requests, instead of the thirty after which the kubelet would kill it.
idle=0
end_if_idle() {
	[ "$PROCESS" = kube-apiserver ] || return 0
	secure_port=$(tr '\0' '\n' 2>/dev/null <"/proc/${1%% *}/cmdline" | sed -n 's/^--secure-port=//p' | tail -n 1)
	[ -n "$secure_port" ] || return 0
	idle=$((idle + 1))
	! grep -qs ":$(printf %04X "$secure_port") [0-9A-F:]* 0A " /proc/net/tcp /proc/net/tcp6 || idle=0
	[ -z "${AT_ONCE-}" ] && grace=3 || grace=0
	[ "$idle" -le "$grace" ] || signal KILL "$1"
}

# Whether the kubelet has just said that it delays the container's next start. It forgets that when it restarts.
is_backing_off() {
	timeout 5 journalctl --unit kubelet --since=-3s --output cat 2>/dev/null | grep -q "back-off .* container=$PROCESS "
}

# Waits until a main process runs that is not among the OLD lines and has the given arguments.
#
# A kubelet ends the pod of the old manifest only after it has reached an API server since its start. That may be this
# very one, which is of no use any more: then neither ever happens, until a kubelet starts that knows the new one alone.
wait_for_new() {
	old=$1
	shift
	tries=0
	while [ "$tries" -lt "$WAIT" ]; do
		if [ "$tries" = 45 ]; then
			signal TERM "$old"
			systemctl --no-block restart kubelet >&2
		fi
		mains | while read -r pid start; do
			case "
$old
" in *"
$pid $start
"*) continue ;; esac
			has_arguments "$pid" "$@" && echo "$pid"
		done | grep -q . && return 0
		if [ "$tries" = 2 ] && is_backing_off; then systemctl --no-block restart kubelet >&2; fi
		end_if_idle "$old"
		sleep 1
		tries=$((tries + 1))
	done
	return 1
}

restart() {
	old=$(mains)
	if [ -z "$old" ]; then
		# It is down, perhaps in the kubelet's pause between two attempts.
		wait_for_new '' || {
			echo "the kubelet does not start $PROCESS within $WAIT s$(last_log_line)" >&2
			return 1
		}
		return 0
	fi
	signal TERM "$old"
	tries=0
	while [ -z "${AT_ONCE-}" ] && [ "$tries" -lt 30 ] && printf '%s\n' "$old" | while read -r pid start; do
		mains | grep -qFx "$pid $start" && echo x
	done | grep -q x; do
		end_if_idle "$old"
		sleep 1
		tries=$((tries + 1))
	done
	signal KILL "$old"
	wait_for_new "$old" || {
		echo "$PROCESS was stopped, and the kubelet does not start it again within $WAIT s$(last_log_line)" >&2
		return 1
	}
}
