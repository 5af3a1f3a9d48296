# shellcheck shell=sh
# Prints the state of a server that `locate_server` has found, and writes nothing. Requires node.sh.
: inputs "${command_seconds-} ${datastore-} ${failing-} ${server_born-} ${server_ca-} ${server_config-}"
: inputs "${server_caches-} ${server_containerd-} ${server_root-} ${server_stored-} ${server_unit-}"
: inputs "${pod_log_dir-} ${server_kubelet_log-} ${server_pods-} ${server_without_etcd-} ${active_state-} ${main_pid-}"
: outputs "${runtime_root-}"

# database_facts PATH: prints whether a SQLite database is lost, and the server's open files: the `database` and its `log`,
# each with `detached_` in front if it is no longer at its path.
database_facts() {
	[ -s "$1" ] || echo '|lost yes'
	real=$(readlink -f "$1") || real=$1
	server_open_files | while read -r descriptor target; do
		case $target in
		*-shm | *'-shm (deleted)') continue ;;
		*"/${1##*/}-wal"*) kind=log file=$real-wal ;;
		*"/${1##*/}"*) kind=database file=$real ;;
		*) continue ;;
		esac
		# shellcheck disable=SC3013 # every shell has -ef
		[ "$descriptor" -ef "$file" ] || [ ! -e "$descriptor" ] || kind=detached_$kind
		echo "|$kind $descriptor"
	done
}

# Prints the state that a server keeps for itself.
# shellcheck disable=SC2086 # patterns, and paths without spaces
server_state() {
	section state_files
	[ -z "$(server_token 2>/dev/null | tr -d '\0[:space:]')" ] || echo '|token yes'
	checkpoints
	state_files stored $server_stored
	state_files cache $server_caches
	[ -z "$server_containerd" ] || tail -n 3000 "${server_containerd% *}/containerd.log" 2>/dev/null | runtime_database $server_containerd
}

# kubelet_lines MINUTES: prints the recent errors of a kubelet that has a log of its own. Its lines have no year.
kubelet_lines() {
	tail -n 3000 "$server_kubelet_log" 2>/dev/null |
		awk -v "since=$(date -d "@$(($(date +%s) - $1 * 60))" '+%m%d %T')" -v "today=$(date +%m%d) 24" '{ at = substr($0, 2, 13) }
			/^[EF][0-9]/ && !/&Container[{]/ && at >= since && at < today { print substr($0, 1, 1200) }'
}

# Prints how each static pod that should run, but does not, has last exited, and why the kubelet does not start it.
failing_pods() {
	runtime_root=${server_containerd% *}
	for pod in $server_pods; do
		if [ ! -f "$server_root/agent/pod-manifests/$pod.yaml" ] || [ -n "$(server_pod_processes "$pod")" ]; then continue; fi
		section "server_pod $pod"
		# shellcheck disable=SC2012 # the kubelet's names have no spaces
		container_log "$(ls -t "$pod_log_dir/kube-system_$pod"-*/"$pod"/*.log 2>/dev/null | head -n 1)"
		printf '|kubelet_log %s\n' "$server_kubelet_log"
		kubelet_lines 6 | grep -a -e "Error syncing pod.*kube-system/$pod-" -e '"command failed"' | tail -n 1 | sed 's/^/|kubelet /'
	done
}

server_facts() {
	age /proc/1 || age=
	host_facts "$age"
	for path in "$server_root" "$server_root"/*/db; do
		[ ! -d "$path" ] || [ -w "$path" ] || printf '|read_only %s\n' "$path"
	done
	section server
	printf '|%s\n' "unit $server_unit" "state $(unit "$server_unit")" "root $server_root" "datastore $datastore"
	[ -z "$server_config" ] || printf '|config %s\n' "${server_config%% *}"
	[ -z "$server_without_etcd" ] || echo '|without_etcd yes'
	[ -z "$server_born" ] || stat -c '|born %Y' -- "$server_born" 2>/dev/null
	case $datastore in sqlite*) database_facts "${datastore#* }" ;; esac
	service "$server_unit"
	[ ! -s "$server_ca" ] || inspected="$inspected $server_ca"
	for path in $server_config; do case $path in *\**) ;; *) uses reads "$path" ;; esac done

	# The running process's latest errors. Some that it retries for ever are logged as information, and some
	# are logged at every start.
	section server_errors
	{
		command timeout "$command_seconds" journalctl "_SYSTEMD_UNIT=$server_unit.service" "_PID=$main_pid" \
			--since=-2min -n 1000 --no-pager -o cat 2>/dev/null
		[ -z "$server_kubelet_log" ] || kubelet_lines 2
	} | sed '/msg="\(Failed to\|Waiting .*: \|Error: \)/s/level=info/level=error/' |
		awk '/^[EF][0-9]|level=error/ && !/&Container[{]|Failed to set sysctl| 503 response to / { last[/^time=/ ? $3 $4 $5 : $4] = NR " " substr($0, 1, 1200) }
			END { for (key in last) print last[key] }' | sort -n | tail -n 25 | sed 's/^[0-9]* /|/'
	[ -z "$server_pods" ] || [ "$main_pid" = 0 ] || failing_pods
	[ -z "$failing" ] || listeners
	[ "$failing$active_state" = active ] || server_state
	inspect_files
}
