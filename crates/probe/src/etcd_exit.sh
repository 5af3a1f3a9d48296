# shellcheck shell=sh
# Prints where the log of an etcd is that should run, but has exited. Requires on_host.sh and server_layout.sh.
: inputs "${deployment-} ${logs_as_pod-} ${pod-} ${runtime_root-} ${runtime_socket-} ${server_containerd-} ${unit-}"

# container_log ROOT: ROOT is the directory of containerd.
container_log() { printf '|%s\n' "container $(pod_log)" "root $1" "socket $runtime_socket" "crictl $(command -v crictl)"; }

# etcd_exit STATE: STATE is the output of service_state.
etcd_exit() {
	# A server keeps running while its pod crashes.
	if [ -n "$logs_as_pod" ] && [ "${1#*MainPID=0}" = "$1" ] && locate_server "$unit" && [ -z "$(server_pod_processes etcd)" ]; then
		container_log "${server_containerd% *}"
		return
	fi
	case $1 in *ActiveState=activating* | *ActiveState=failed*) ;; *) return 0 ;; esac
	case ${pod:-$deployment}:$1 in
	pod:*) container_log "$runtime_root" ;;
	host:*MainPID=0* | embedded:*MainPID=0*) echo "|unit $unit" ;;
	# A server can stay `activating` for a long time before it exits, so its process is no sign of health.
	server:* | embedded:*) echo "|restarted_unit $unit" ;;
	esac
}
