# shellcheck shell=sh
# Prints the log of an etcd that should run, but has exited. Requires on_host.sh, exits.sh and server_layout.sh.
: inputs "${deployment-} ${logs_as_pod-} ${pod-} ${server_containerd-} ${unit-}"
: outputs "${runtime_root-}"

# etcd_exit STATE: STATE is the output of service_state.
etcd_exit() {
	# A server keeps running while its pod crashes.
	if [ -n "$logs_as_pod" ] && [ "${1#*MainPID=0}" = "$1" ] && locate_server "$unit" && [ -z "$(server_pod_processes etcd)" ]; then
		(runtime_root=${server_containerd% *} && container_log "$(pod_log)")
		return
	fi
	case $1 in *ActiveState=activating* | *ActiveState=failed*) ;; *) return 0 ;; esac
	case ${pod:-$deployment}:$1 in
	pod:*) container_log "$(pod_log)" ;;
	host:*MainPID=0* | embedded:*MainPID=0*) unit_log "$unit" ;;
	# A server can stay `activating` for a long time before it exits, so its process is no sign of health.
	server:* | embedded:*) ! systemctl show "$unit" -p NRestarts 2>/dev/null | grep -q '=[1-9]' || unit_log "$unit" ;;
	esac
}
