# shellcheck shell=sh
# Rolls back this run's restore: moves the restored data aside and the old data back. Appended to place.sh. If
# interrupted at any point, running it again completes it.
: inputs "${aside-} ${data_dir-} ${instance-} ${mounted-} ${parent-} ${remote_dir-} ${run-} ${token-} ${undone-}"
: inputs "${wal_dir-}"

must_be_stopped
record=$remote_dir/restored/$token

# The current data is the restored data if the restore is recorded or the old data was moved aside.
if { [ -e "$record" ] || [ -d "$aside" ]; } && [ -n "$(old_entries)" ]; then
	move_to "$undone"
fi
rm -f "$record"
#@ taken_out
if [ -n "$wal_dir" ] && [ -d "$wal_dir.rrecover-$run" ]; then
	move_log_to "$wal_dir.undone-$run"
	[ ! -d "$wal_dir" ] || rmdir "$wal_dir"
	mv "$wal_dir.rrecover-$run" "$wal_dir"
	sync_disks "$wal_dir"
fi
if [ -d "$aside" ] && [ "$mounted" = no ]; then
	[ ! -d "$data_dir" ] || rmdir "$data_dir"
	mv "$aside" "$data_dir"
elif [ -d "$aside" ]; then
	for entry in "$aside"/* "$aside"/.[!.]*; do
		[ ! -e "$entry" ] || mv "$entry" "$data_dir/"
	done
	rmdir "$aside"
fi
#@ put_back
[ -z "$wal_dir" ] || [ ! -L "$data_dir/member/wal" ] || rm "$data_dir/member/wal"

# Mark the host, so that the next probe knows that this restore was rolled back.
mark=$remote_dir/undone
[ "$instance" = etcd ] || mark=$mark-$instance
printf '%s\n' "$run" >"$mark"
sync_disks "$parent" "$mark"
echo "$undone"
