# shellcheck shell=sh
# A copy of a member's data, and etcd started on it: that has all of the write-ahead log, which the
# database alone lacks. Appended to the client, place.sh and service.sh.
: inputs "${configured_data-} ${data_dir-} ${directory-} ${file-} ${parent-} ${restart-} ${scratch-} ${user-}"
: inputs "${wal_dir-}"

stopped=no

# A member without a quorum serves no client, so nothing is lost while it is stopped. A copy of data in use would be torn.
stop_for_copy() {
	[ "$restart$stopped" = yesno ] || return 0
	stopped=yes
	stop_etcd || return
	! etcd_uses_data || refuse "etcd (process $user) still runs" "stop it on this host"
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

# Whether the service is what uses the data: its process does, or it is about to start again.
unit_uses_data() {
	if etcd_uses_data; then
		[ "$(etcd_process)" = "$user" ] || refuse \
			"etcd (process $user) runs but does not answer: its database cannot be copied" \
			"stop it on this host, or start it properly, and run again"
		return 0
	fi
	etcd_is_on || return 1
	service_data=$(setting ETCD_DATA_DIR)
	[ -n "$service_data" ] && [ "$(readlink -f "$service_data")" = "$(readlink -f "$data_dir")" ]
}

# The directory of the write-ahead log that belongs to $data_dir. If a run was interrupted between moving data and log, the
# link in the data leads nowhere yet.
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
	# etcd allocates its write-ahead log ahead, two files of 64 MiB.
	copy=$((member + 2 * 67108864))
	[ "$(stat -c %d "$parent")" != "$(stat -c %d "$directory")" ] || copy=$((copy + snapshot))
	enough "$parent" "$copy"
	enough "$directory" "$snapshot"
}

# enough DIRECTORY BYTES
enough() {
	free=$(free_bytes "$1")
	[ "$free" -ge "$2" ] || refuse \
		"$free bytes are free in $1, $2 are needed to save the member's data" "free some space there"
}

copy_data() {
	rm -rf "$scratch"
	mkdir -p "$scratch/member"
	# Never a link: etcd on the copy would write to the original.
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

# keep_snapshot HOW: gives the finished snapshot its name.
keep_snapshot() {
	chmod 0600 "$file.new"
	sync_disks "$file.new"
	mv "$file.new" "$file"
	echo "how=$1"
}
