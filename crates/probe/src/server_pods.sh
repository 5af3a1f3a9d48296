# shellcheck shell=sh
# Finds and stops the static pods of a server that `locate_server` has found. They outlive the server, and its container
# runtime does not, so they are found by the runtime's files.
: inputs "${server_containerd-} ${server_pods-}"

# server_pod_processes NAME...: prints the IDs of the first processes in the containers of these pods.
server_pod_processes() {
	for name; do
		for link in /var/log/containers/"$name"-*_kube-system_"$name"-*.log; do
			id=${link##*-} && id=${id%.log}
			pid=$(cat "${server_containerd#* }"/io.containerd.runtime.v2.task/*/"$id"/init.pid 2>/dev/null) || continue
			# The file outlives its process, whose ID may have been given to another.
			! grep -qsF "$id" "/proc/$pid/cgroup" || grep -qs '^State:.*Z' "/proc/$pid/status" || echo "$pid"
		done
	done
}

# Stops the control plane of a stopped server; other pods keep running. Without quorum, neither etcd nor an API server
# may exit when it is asked to.
# shellcheck disable=SC2086 # names, and process IDs
stop_server_pods() {
	waited=0
	while left=$(server_pod_processes $server_pods) && [ -n "$left" ]; do
		case $waited in
		0) kill $left 2>/dev/null || : ;;
		10) kill -KILL $left 2>/dev/null || : ;;
		60)
			echo "the server's static pods did not stop: check the processes $(echo "$left" | xargs)" >&2
			return 1
			;;
		esac
		sleep 1
		waited=$((waited + 1))
	done
}
