# shellcheck shell=sh
# Prints the progress of a joining member on its host: whether it runs, the size of its data, and its recent log.
# Read-only. Requires on_host.sh.
: inputs "${configured_data-} ${manifest-} ${pod-} ${unit-}"

service_state | sed -n 's/^ActiveState=/state /p'
data=$(setting ETCD_DATA_DIR)
printf 'kilobytes %s\n' "$(du -sk "${data:-$configured_data}" 2>/dev/null | cut -f 1)"
last=${pod:+$(pod_log)}
# A log from before the manifest was put in place is that of an earlier member.
if [ -n "$pod" ] && [ -z "$(pod_process)" ] && placed=$(stat -c %Z -- "$manifest" 2>/dev/null) &&
	{ [ -z "$last" ] || [ "$(stat -L -c %Y -- "$last")" -lt "$placed" ]; }; then
	echo 'awaits kubelet'
	exit 0
fi
if [ -n "$pod" ]; then
	# A container that was just restarted has not failed yet, but the one before it has.
	[ -z "$last" ] || { find "${last%/*}" -name '*.log' ! -path "$last" -mmin -2 -exec tail -n 50 {} \; ; tail -n 50 "$last"; } |
		sed 's/^[^ ]* std[a-z]* [A-Z] //'
elif command -v journalctl >/dev/null 2>&1; then
	timeout 5 journalctl -u "$unit" -n 50 --since '2 minutes ago' --no-pager -o cat 2>/dev/null
fi | sed 's/^/log /'
exit 0
