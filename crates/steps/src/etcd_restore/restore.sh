# shellcheck shell=sh
# Restores the snapshot next to the data directory and moves it into place. Appended to place.sh and tool.sh. The module
# also sets remote_dir and follows, and defines the function sha256.
#
# If interrupted at any point, running it again completes it. The files on disk show the progress:
#   $new without .complete      partly restored by this run: removed and restored again
#   $new with .complete         restored; the old data is still in place, or already aside
#   .complete without $new      in place, not yet recorded  (on a mount point .complete stays in
#                               $new, and $new/member has been moved)
#   $record                     done; etcd may have run since, so nothing is changed
# .complete holds the new cluster's token, which is unique to this restore, and the snapshot's origin.
: inputs "${aside-} ${bump-} ${data_dir-} ${follows-} ${initial_cluster-} ${inner_log-} ${mounted-} ${parent-}"
: inputs "${remote_dir-} ${reuse-} ${run-} ${snapshot-} ${token-} ${trial-} ${wal_dir-}"

record=$remote_dir/restored/$token

# An interrupted restore in $new tells the next run to resume on this host. Only the member that the others follow has
# the data for that, so followers use $trial instead.
[ "$follows" = no ] || new=$trial

take_lock

# The operator may supply a different snapshot when resuming, so record its checksum. The host's own snapshot is retaken
# each time, so its checksum would mean nothing.
from=own
case $snapshot in
*/etcd-snapshot-given.db)
	digest=$(cat "$snapshot.original" 2>/dev/null || sha256 <"$snapshot")
	from="given ${digest%% *}"
	;;
esac

holds_token() {
	[ "$(head -n 1 "$1/.complete" 2>/dev/null || :)" = "$token" ]
}

made_from() {
	sed -n 2p "$1"
}

# must_be_from FILE: refuses if the data already in place was restored from a different snapshot.
must_be_from() {
	made=$(made_from "$1")
	case $from in
	own | "$made") ;;
	*)
		refuse "this run already restored another snapshot into $data_dir ($made)" \
			"give that snapshot again, or start a new run"
		;;
	esac
}

# Succeeds if $new is missing or stale: etcd may have run again on the old data and written to it.
must_restore() {
	holds_token "$new" || return 0
	[ "$(made_from "$new/.complete")" = "$from" ] || return 0
	[ "$from" = own ] && [ -n "$(old_entries)" ]
}

in_place() {
	case $mounted in
	no) holds_token "$data_dir" ;;
	yes) holds_token "$new" && [ ! -d "$new/member" ] ;;
	esac
}

# The destination of the restored WAL before the data is moved into place; empty if it stays in member/wal.
new_log=$wal_dir
[ -z "$inner_log" ] || [ "$mounted" = yes ] || new_log=$new/$inner_log

# Copies the restored WAL to $new_log. Until the restore is recorded, .complete distinguishes it from an old WAL.
place_log() {
	[ -n "$new_log" ] || return 0
	part=$new_log.new-$run
	[ -z "$inner_log" ] || part=$new/wal.part
	rm -rf "$part"
	(umask 022 && mkdir -p "${new_log%/*}")
	cp -a "$new/member/wal" "$part"
	echo "$token" >"$part/.complete"
	sync_disks "$part"
	#@ log_copied
	[ ! -d "$new_log" ] || rmdir "$new_log"
	mv "$part" "$new_log"
	sync_disks "$new_log"
	#@ log_placed
}

remove_marker() {
	if [ -n "$wal_dir" ] && holds_token "$wal_dir"; then
		rm -rf "$data_dir/member/wal"
		label_for_selinux "$wal_dir"
		rm "$wal_dir/.complete"
	fi
	if [ "$mounted" = no ]; then
		! holds_token "$data_dir" || rm "$data_dir/.complete"
	elif in_place; then
		rm "$new/.complete"
		rmdir "$new"
	fi
}

# Sets owner and mode to those of the directory that is being replaced, and gives $new its label.
take_attributes() {
	for directory in "$data_dir/member" "$data_dir" "$aside"; do
		[ "$mounted" = yes ] || [ "$directory" != "$data_dir/member" ] || continue
		[ -d "$directory" ] || continue
		owner=$(stat -c %u:%g "$directory")
		mode=$(stat -c %a "$directory")
		label_like "$directory" "$new"
		return 0
	done
	owner=0:0
	! id etcd >/dev/null 2>&1 || owner=$(id -u etcd):$(id -g etcd)
	mode=700
}

if [ -e "$record" ]; then
	must_be_from "$record"
	[ -s "$data_dir/member/snap/db" ] || refuse \
		"this run restored $data_dir, but the restored data is gone" "start a new run"
	remove_marker
	echo "already $data_dir $aside"
	exit 0
fi
must_be_stopped

if in_place; then
	if [ "$mounted" = no ]; then must_be_from "$data_dir/.complete"; else must_be_from "$new/.complete"; fi
else
	[ -z "$new_log" ] || ! holds_token "$new_log" || rm -rf "$new_log"
	if must_restore; then
		# Remove .complete first: .complete without member would mean that the data is already in place.
		rm -f "$new/.complete"
		sync_disks "$parent"
		rm -rf "$new"
		#@ cleared
		if [ "$reuse" = yes ] && [ "$(cat "$trial/.tested" 2>/dev/null)" = "$(restore_inputs)" ]; then
			mv "$trial" "$new"
			rm "$new/.tested"
		else
			restore_into "$new"
		fi
		#@ restored
		take_attributes
		chown -R "$owner" "$new"
		chmod "$mode" "$new"
		sync_disks "$parent"
		printf '%s\n' "$token" "$from" >"$new/.complete.part"
		mv "$new/.complete.part" "$new/.complete"
		sync_disks "$parent"
	fi
	#@ complete
	[ "$follows" = yes ] || rm -rf "$trial"
	# Check again: the restore may have taken a long time.
	must_be_stopped
	move_to "$aside"
	#@ aside
	must_be_stopped
	place_log
	if [ "$mounted" = no ]; then
		[ ! -d "$data_dir" ] || rmdir "$data_dir"
		# A file in the directory's place is no etcd data, but is kept too.
		[ ! -f "$data_dir" ] || mv "$data_dir" "$data_dir.file-$run"
		mv "$new" "$data_dir"
	else
		mv "$new/member" "$data_dir/member"
	fi
	sync_disks "$parent"
fi
#@ placed
label_for_selinux "$data_dir"
mkdir -p "$remote_dir/restored"
printf '%s\n' "$data_dir" "$from" "$initial_cluster" "$bump" >"$record.part"
mv "$record.part" "$record"
sync_disks "$parent" "$record"
#@ recorded
remove_marker
echo "restored $data_dir $aside"
