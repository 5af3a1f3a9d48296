# shellcheck shell=sh
# Verifies that the restore will work before anything is stopped: restores the snapshot into a scratch directory on the
# data's file system. Removes it again, unless restore.sh is to reuse it. Appended to place.sh and tool.sh.
: inputs "${data_dir-} ${inner_log-} ${needs_free-} ${parent-} ${reuse-} ${run-} ${snapshot-} ${trial-} ${wal_dir-}"

if [ "$reuse" = yes ]; then
	take_lock
	# The results that runs kept and did not use, because they died or were refused.
	for kept in "${trial%"$run"}"*; do [ ! -f "$kept/.tested" ] || rm -rf "$kept"; done
fi
rm -rf "$trial"
log_must_be_movable
if [ -n "$wal_dir" ] && [ -z "$inner_log" ] && [ -d "${wal_dir%/*}/" ]; then
	free=$(free_bytes "${wal_dir%/*}/")
	[ "$free" -ge $((2 * 67108864)) ] ||
		refuse "$free bytes are free next to $wal_dir, and a new write-ahead log needs 128 MiB" "free space on that disk"
fi
bytes=$(stat -L -c %s "$snapshot")
# Twice the size of the new database and of the WAL that etcd preallocates, for headroom.
[ "$needs_free" != 0 ] || needs_free=$((2 * bytes + 2 * 67108864))
free=$(free_bytes "$parent")
[ "$free" -ge "$needs_free" ] || refuse \
	"$free bytes are free next to $data_dir, $needs_free are needed" "free some space on that disk"

remove_at_exit "$trial"
tested=$(restore_inputs)
restore_into "$trial"
# If the run dies, the next one must still find the space that it needs.
if [ "$reuse" = yes ] && [ "$(free_bytes "$parent")" -ge "$needs_free" ]; then
	printf '%s\n' "$tested" >"$trial/.tested"
	trap - EXIT
fi
echo "free $free"
