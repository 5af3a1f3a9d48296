# shellcheck shell=sh
# Prints the state of a server that `locate_server` has found, and writes nothing. Requires node.sh.
: inputs "${command_seconds-} ${datastore-} ${failing-} ${server_born-} ${server_config-} ${server_root-} ${server_unit-}"

server_facts() {
	host_facts "$(age /proc/1)"
	for path in "$server_root" "$server_root"/*/db; do
		[ ! -d "$path" ] || [ -w "$path" ] || printf '|read_only %s\n' "$path"
	done
	section server
	printf '|%s\n' "unit $server_unit" "state $(unit "$server_unit")" "root $server_root" "datastore $datastore"
	[ -z "$server_born" ] || stat -c '|born %Y' -- "$server_born" 2>/dev/null
	case $datastore in sqlite*) [ -s "${datastore#* }" ] || echo '|lost yes' ;; esac
	service "$server_unit"
	for path in $server_config; do case $path in *\**) ;; *) uses reads "$path" ;; esac done

	# The running process's latest errors. Some that it retries for ever are logged as information, and some
	# are logged at every start.
	section server_errors
	command timeout "$command_seconds" journalctl "_SYSTEMD_UNIT=$server_unit.service" "_PID=$(property MainPID)" \
		--since=-2min -n 1000 --no-pager -o cat 2>/dev/null | sed '/msg="\(Failed to\|Waiting .*: \|Error: \)/s/level=info/level=error/' |
		awk '/^[EF][0-9]|level=error/ && !/&Container[{]|Failed to set sysctl| 503 response to / { last[/^time=/ ? $3 $4 $5 : $4] = NR " " substr($0, 1, 1200) }
			END { for (key in last) print last[key] }' | sort -n | tail -n 25 | sed 's/^[0-9]* /|/'
	[ -z "$failing" ] || listeners
	inspect_files
}
