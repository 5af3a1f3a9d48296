# shellcheck shell=sh
# restore_into DIRECTORY: restores the snapshot with etcd's tool, and checks the result.
: inputs "${bump-} ${initial_cluster-} ${name-} ${peer_url-} ${skip_hash_check-} ${snapshot-} ${token-} ${tool-}"
: inputs "${remote_dir-}"

unset ETCDCTL_ENDPOINTS ETCDCTL_CACERT ETCDCTL_CERT ETCDCTL_KEY

# The lock is tied to a file descriptor, so a tool that outlives this script still holds it.
take_lock() {
	mkdir -p "$remote_dir"
	command -v flock >/dev/null 2>&1 || return 0
	exec 9>"$remote_dir/restore.lock"
	# A killed run may have left its restore running on this host: wait for it.
	flock -w 300 9 || refuse "another restore is running on this host" "wait until that restore has finished"
}

# Prints all that a restore's result depends on. A snapshot that was written again has another change time.
restore_inputs() {
	stat -L -c '%n %i %s %z' "$snapshot"
	printf '%s\n' "$name" "$peer_url" "$initial_cluster" "$token" "$bump"
}

restore_into() {
	if [ "$tool" != etcdctl ] && [ "$tool" != etcdutl ]; then
		# The distribution's own script.
		make_member "$1"
		return
	fi
	# A plan without another source of the tool assumes that etcd's image has it.
	command -v "$tool" >/dev/null 2>&1 || refuse "there is no $tool on this host, and none could be taken from etcd's image" \
		"install $tool on this host, or open a backup that has it with --identity; then run the same command again"
	# A snapshot is 512-byte pages plus a 32-byte checksum, which a copied database lacks. etcd_snapshot verified it.
	if [ "$skip_hash_check" = auto ]; then
		skip_hash_check=no
		[ $(($(stat -L -c %s "$snapshot") % 512)) -ne 0 ] || skip_hash_check=yes
	fi
	set -- snapshot restore "$snapshot" --data-dir "$1" --name "$name" \
		--initial-cluster "$initial_cluster" --initial-advertise-peer-urls "$peer_url" \
		--initial-cluster-token "$token"
	[ "$bump" = 0 ] || set -- "$@" --bump-revision "$bump" --mark-compacted
	[ "$skip_hash_check" = no ] || set -- "$@" --skip-hash-check
	directory=$5
	"$tool" "$@" >&2
	# Exit code 0 is not enough: etcdctl also returns it for an unknown subcommand.
	for file in "$directory"/member/snap/db "$directory"/member/wal/*.wal; do
		[ -s "$file" ] || fail "$tool did not create $file"
	done
}
