# shellcheck shell=sh
# Takes a restore of this run back: what it had put in place goes beside, and the old data to where it was.
# Appended to place.sh. Cut off anywhere and run again, it finishes.
: inputs "${aside-} ${data_dir-} ${instance-} ${mounted-} ${parent-} ${remote_dir-} ${run-} ${token-} ${undone-}"
: inputs "${wal_dir-}"

must_be_stopped
record=$remote_dir/restored/$token

# What is on record, or stands in the place of old data, is what was restored.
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

# The next look sees that this was tried in vain.
mark=$remote_dir/undone
[ "$instance" = etcd ] || mark=$mark-$instance
printf '%s\n' "$run" >"$mark"
sync_disks "$parent" "$mark"
echo "$undone"
