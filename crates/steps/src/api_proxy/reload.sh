# shellcheck shell=sh
# Lets the proxy in a static pod read its configuration again, and keeps its connections. Requires container.sh.
: inputs "${PROCESS-}"

# workers: prints `PID START` for each child of the main process. nginx and HAProxy start new ones for each configuration.
workers() {
	for pid in $(mains | while read -r main _; do cat /proc/"$main"/task/*/children; done 2>/dev/null); do
		sed 's/.*) //' "/proc/$pid/stat" 2>/dev/null | cut -d ' ' -f 20 | sed "s/^/$pid /"
	done
}

# Prints the process that has read the configuration last.
last_reader() { { mains && workers; } | sort -n -k 2 | tail -n 1; }

# Fails with 2 if the proxy has no workers, and so cannot reload.
reload() {
	before=$(workers)
	[ -n "$before" ] || return 2
	signal "$([ "$PROCESS" = nginx ] && echo HUP || echo USR2)" "$(mains)"
	tries=0
	until workers | grep -qvxF -e "$before"; do
		tries=$((tries + 1))
		[ "$tries" -le 75 ] || { echo "$PROCESS did not load the configuration$(last_log_line)" >&2 && return 1; }
		sleep 0.2
	done
}
