# shellcheck shell=sh enable=check-unassigned-uppercase
# Finds and restarts a static pod's container through its main process, so that no container runtime client is needed:
# the kubelet restarts a container that exits. Inputs: PROCESS and WAIT. With AT_ONCE, the process gets no time to
# finish its requests. With POD_UID, only that pod's processes count.
: inputs "${AT_ONCE-} ${POD_UID-} ${PROCESS-} ${WAIT-} ${manifest_dir-} ${pod_log_dir-}"

# is_in_static_pod /proc/PID: fails for an application's pod, which may also run nginx, etcd or an API server. The UID in
# its cgroup's name has separators, and that of a static pod only if the manifest sets it.
is_in_static_pod() {
	pod_uid=$(sed -n 's,.*[-/]pod\([0-9a-f_-]*\).*,\1,p' "$1/cgroup" 2>/dev/null | tr _ - | head -n 1)
	case $pod_uid in *-*) [ -n "${manifest_dir-}" ] && grep -qsF -e "$pod_uid" "$manifest_dir"/* ;; esac
}

# mains_of NAME: prints `PID START` for each main process with that name in a static pod.
mains_of() {
	# The kernel truncates process names to 15 characters.
	comm=${1%"${1#???????????????}"}
	for found in /proc/[0-9]*; do
		read -r name 2>/dev/null <"$found/comm" || continue
		[ "$name" = "${comm:-$1}" ] || continue
		grep -qs "kubepods${POD_UID:+.*pod$POD_UID}" "$found/cgroup" || continue
		is_in_static_pod "$found" || continue
		is_main_process "$found" || continue
		start=$(sed 's/.*) //' "$found/stat" 2>/dev/null | cut -d ' ' -f 20)
		[ -n "$start" ] && printf '%s %s\n' "${found#/proc/}" "$start"
	done
}

mains() { mains_of "$PROCESS"; }

# restart_with_kubelet NAMES: restarts the kubelet, which clears its restart back-off, and kills these pods' processes at
# the same moment. Before a kubelet starts a pod, it waits for any API server that accepts its connection, and one
# without etcd does not answer. So the old API server must be gone by the time that the new kubelet runs.
restart_with_kubelet() {
	running=$(for pod_name in $1; do mains_of "$pod_name" || :; done | cut -d ' ' -f 1)
	systemctl --no-block restart kubelet >&2 || return
	for pid in $running; do kill -KILL "$pid" 2>/dev/null || :; done
}

# started_before FILE [COMMAND]: succeeds if a main process, or one that the command prints, started before the file was
# last written, and so has not read it. Both times are whole seconds, so a difference of up to one second does not count.
started_before() {
	boot=$(sed -n 's/^btime //p' /proc/stat)
	second=$(getconf CLK_TCK 2>/dev/null || echo 100)
	written=$(stat -L -c %Y -- "$1") || return 1
	"${2:-mains}" | while read -r _ start; do
		[ "$((boot + start / second + 1))" -lt "$written" ] && echo x
	done | grep -q x
}

# Prints the last log line of the pod's newest container, without the runtime's prefix.
last_log_line() {
	# shellcheck disable=SC2012 # the kubelet's file names have no spaces or line breaks
	log=$(ls -t "${pod_log_dir-}"/*_"$PROCESS"-*/*/*.log 2>/dev/null | head -n 1)
	[ -z "$log" ] || tail -n 1 "$log" | sed 's/^[^ ]* std[a-z]* [FP] //; s/^/; last log line of the pod: /' | cut -c 1-400
}

# Succeeds if the process has all of these words among its arguments.
has_arguments() {
	found=/proc/$1
	shift
	for word; do
		tr '\0' '\n' <"$found/cmdline" 2>/dev/null | grep -qFx -e "$word" || return 1
	done
}

# signal NAME OLD: sends the signal to each process in OLD (`PID START` lines) that is still running
signal() {
	printf '%s\n' "$2" | while read -r pid start; do
		mains | grep -qFx "$pid $start" && kill -"$1" "$pid" 2>/dev/null
	done
}

# end_if_idle OLD: call once a second. Kills an API server three seconds after it stops listening, rather than after the
# kubelet's thirty: once other requests have finished, it only waits for watches, which never end.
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

# Succeeds if the kubelet has just logged a restart back-off for the container. Restarting the kubelet clears it.
is_backing_off() {
	timeout 5 journalctl --unit kubelet --since=-3s --output cat 2>/dev/null | grep -q "back-off .* container=$PROCESS "
}

# Waits until a main process runs that is not among the OLD lines and has the given arguments.
#
# The kubelet only stops the old pod once it has reached an API server. If that server is this very pod and is broken,
# the kubelet is stuck, so after 45 s it is restarted and then sees only the new manifest.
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
		# The process is not running, perhaps because of the kubelet's restart back-off.
		wait_for_new '' || {
			echo "the kubelet did not start $PROCESS within $WAIT s$(last_log_line)" >&2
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
		echo "$PROCESS was stopped, but the kubelet did not restart it within $WAIT s$(last_log_line)" >&2
		return 1
	}
}
