# shellcheck shell=sh
# Copies a member's data and starts etcd on the copy, which recovers the writes that are only in the write-ahead log.
# Follows client.sh, place.sh, service.sh and scratch_etcd.sh.
: inputs "${configured_data-} ${data_dir-} ${directory-} ${file-} ${parent-} ${restart-} ${scratch-} ${user-}"
: inputs "${wal_dir-}"

stopped=no

# Stops etcd, since a copy of data in use would be inconsistent. Without quorum it serves no client, so nothing is lost.
stop_for_copy() {
	[ "$restart$stopped" = yesno ] || return 0
	stopped=yes
	stop_etcd || return
	! etcd_uses_data || refuse "etcd (process $user) still runs" "stop etcd on this host"
}

start_again() {
	[ "$stopped" = yes ] || return 0
	start_etcd
	stopped=no
}

clean_up() {
	stop_scratch_etcd
	rm -rf "$scratch"
	start_again
}

# Succeeds if etcd's service uses the data, or is about to restart on it. Refuses if another etcd process uses it.
unit_uses_data() {
	if etcd_uses_data; then
		[ "$(etcd_process)" = "$user" ] || refuse \
			"etcd (process $user) runs but does not answer: its database cannot be copied" \
			"stop etcd on this host, or start etcd properly, and run again"
		return 0
	fi
	etcd_is_on || return 1
	service_data=$(setting ETCD_DATA_DIR)
	[ -n "$service_data" ] && [ "$(readlink -f "$service_data")" = "$(readlink -f "$data_dir")" ]
}

# Prints the directory of the write-ahead log of $data_dir. If a run was interrupted between moving the data and moving
# the log, the link in the data directory is still dangling.
log_directory() {
	if [ -z "$wal_dir" ]; then
		echo "$data_dir/member/wal"
	elif [ "$(readlink -f "$configured_data")" = "$(readlink -f "$data_dir")" ]; then
		echo "$wal_dir"
	elif [ ! -d "$data_dir/member/wal" ] && [ ! -e "$configured_data/member/snap/db" ]; then
		echo "$wal_dir"
	else
		echo "$data_dir/member/wal"
	fi
}

needs_space() {
	member=$(du -skc "$data_dir/member/snap/" "$(log_directory)/" 2>/dev/null | awk 'END { printf "%.0f", $1 * 1024 }')
	snapshot=$(stat -L -c %s "$data_dir/member/snap/db")
	# etcd preallocates its write-ahead log: two files of 64 MiB.
	copy=$((member + 2 * 67108864))
	[ "$(stat -c %d "$parent")" != "$(stat -c %d "$directory")" ] || copy=$((copy + snapshot))
	enough "$parent" "$copy"
	enough "$directory" "$snapshot"
}

# enough DIRECTORY BYTES: refuses unless that much space is free.
enough() {
	free=$(free_bytes "$1")
	[ "$free" -ge "$2" ] || refuse \
		"$free bytes are free in $1, $2 are needed to save the member's data" "free some space on that disk"
}

copy_data() {
	rm -rf "$scratch"
	mkdir -p "$scratch/member"
	# Links are followed: etcd on the copy would otherwise write to the original.
	cp -RLp "$data_dir/member/snap" "$scratch/member/snap"
	[ ! -d "$(log_directory)" ] || cp -RLp "$(log_directory)" "$scratch/member/wal"
}

# Starts etcd on the copy as a cluster of one. Of the service's configuration it gets only the member's name.
start_scratch_etcd() {
	name=$(setting ETCD_NAME)
	name=${name:-default}
	run_scratch_etcd --data-dir . --force-new-cluster --name "$name" \
		--initial-advertise-peer-urls unix://peer:1 --initial-cluster "$name=unix://peer:1"
}

# keep_snapshot HOW: syncs the finished snapshot, renames it to $file, and prints how=HOW.
keep_snapshot() {
	chmod 0600 "$file.new"
	sync_disks "$file.new"
	mv "$file.new" "$file"
	echo "how=$1"
}
