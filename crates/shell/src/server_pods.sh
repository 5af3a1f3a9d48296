# shellcheck shell=sh
# Finds and stops the containers of a server. They outlive the server, and its container
# runtime does not, so they are found by the runtime's files.
: inputs "${server_pods-} ${server_state-}"

# server_container_processes [ID]: prints the ID of the first process in that container, or in each.
server_container_processes() {
	for task in "$server_state"/io.containerd.runtime.v2.task/k8s.io/${1:-*}; do
		pid=$(cat "$task/init.pid" 2>/dev/null) || continue
		# The file outlives its process, whose ID may have been given to another.
		! grep -qsF "${task##*/}" "/proc/$pid/cgroup" || grep -qs '^State:.*Z' "/proc/$pid/status" || echo "$pid"
	done
}

# server_pod_processes NAME...: the same for the containers of these static pods.
server_pod_processes() {
	for name; do
		for link in /var/log/containers/"$name"-*_kube-system_"$name"-*.log; do
			id=${link##*-} && id=${id%.log}
			[ "$id" = '*' ] || server_container_processes "$id"
		done
	done
}

# stop_processes COMMAND...: ends the processes that the command prints. Without quorum, neither etcd nor an API server
# may exit when it is asked to.
# shellcheck disable=SC2086 # process IDs
stop_processes() {
	waited=0
	while left=$("$@") && [ -n "$left" ]; do
		case $waited in
		0) kill $left 2>/dev/null || : ;;
		10) kill -KILL $left 2>/dev/null || : ;;
		60)
			echo "the server's containers did not stop: check the processes $(echo "$left" | xargs)" >&2
			return 1
			;;
		esac
		sleep 1
		waited=$((waited + 1))
	done
}

# Stops the control plane of a stopped server; other pods keep running.
# shellcheck disable=SC2086 # names
stop_server_pods() { stop_processes server_pod_processes $server_pods; }
