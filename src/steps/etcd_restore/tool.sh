# shellcheck shell=sh
# restore_into DIRECTORY: has etcd's tool make a member from the snapshot, and looks at the result.
: inputs "${bump-} ${initial_cluster-} ${name-} ${peer_url-} ${skip_hash_check-} ${snapshot-} ${token-} ${tool-}"

unset ETCDCTL_ENDPOINTS ETCDCTL_CACERT ETCDCTL_CERT ETCDCTL_KEY

restore_into() {
	if [ "$tool" != etcdctl ] && [ "$tool" != etcdutl ]; then
		# The distribution's own script.
		make_member "$1"
		return
	fi
	# A snapshot is pages of 512 bytes and a digest of 32; etcd_snapshot has checked which it is.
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
	# An exit code of 0 alone is no proof: etcdctl also gives it for a subcommand that it does not have.
	for file in "$directory"/member/snap/db "$directory"/member/wal/*.wal; do
		[ -s "$file" ] || {
			echo "$tool made no $file" >&2
			exit 1
		}
	done
}
