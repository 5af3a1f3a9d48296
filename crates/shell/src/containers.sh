# shellcheck shell=sh
# Finds and stops the containers of a containerd that does not run, by its files. Those of a server outlive the server.
: inputs "${server_pods-} ${server_state-}"

# is_in_cgroup PID TEXT: whether a process runs, and has this text in the name of its cgroup.
is_in_cgroup() { grep -qsF -e "$2" "/proc/$1/cgroup" && ! grep -qs '^State:.*Z' "/proc/$1/status"; }

# container_processes STATE NAMESPACE/ID: prints the ID of the first process in each container that matches.
container_processes() {
	for task in "$1"/io.containerd.runtime.v2.task/$2; do
		# The file outlives its process, whose ID may have been given to another.
		pid=$(cat "$task/init.pid" 2>/dev/null) || continue
		! is_in_cgroup "$pid" "${task##*/}" || echo "$pid"
	done
}

# server_pod_processes NAME...: the same for the containers of these static pods of a server.
server_pod_processes() {
	for name; do
		for link in /var/log/containers/"$name"-*_kube-system_"$name"-*.log; do
			id=${link##*-} && id=${id%.log}
			[ "$id" = '*' ] || container_processes "$server_state" "k8s.io/$id"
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
		60) echo "the containers did not stop: check the processes $(echo "$left" | xargs)" >&2 && return 1 ;;
		esac
		sleep 1
		waited=$((waited + 1))
	done
}

# Stops the control plane of a stopped server; other pods keep running.
# shellcheck disable=SC2086 # names
stop_server_pods() { stop_processes server_pod_processes $server_pods; }
