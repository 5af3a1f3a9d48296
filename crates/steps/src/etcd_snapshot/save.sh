# shellcheck shell=sh
# Takes a snapshot from the copy that take.sh has left in $scratch, and removes the copy. Follows commit.sh and scratch.sh.
# Prints how=started (etcd on the copy) or how=copied (the database alone, with a reason=). If etcd on the copy may have
# dropped entries that it had acknowledged, doubt= says why.
: inputs "${bin_dir-} ${commit_record-} ${data_dir-} ${file-} ${log_problem-} ${scratch-} ${seconds-}"

trap clean_up EXIT
trap 'exit 1' HUP INT TERM

save_from_scratch() {
	if ! has_etcd; then
		reason="there is no etcd binary in $bin_dir"
		return 1
	fi
	doubt=${log_problem:+"the write-ahead log cannot be read: $log_problem"}
	if [ -n "$commit_record" ]; then
		if commit_all && save_once && commit_was_read; then return 0; fi
		# etcd may still start with the unmodified log.
		stop_for_copy || exit
		copy_data
		doubt="etcd cannot replay the write-ahead log up to the last entry"
	fi
	save_once || return 1
	[ -z "$doubt" ] || printf 'doubt=%s\n' "$doubt"
}

save_once() {
	start_scratch_etcd
	# A linearizable read shows that etcd is the leader and has applied its whole log.
	if wait_for_scratch_etcd $((seconds / 3)) etcdctl get rrecover/quorum 2>/dev/null &&
		ask_scratch_etcd timeout "$seconds" etcdctl snapshot save "$file.new" >&2; then
		stop_scratch_etcd
		return 0
	fi
	reason="etcd does not start with a copy of the data: $(tail -n 1 "$scratch/log" | cut -c 1-300)"
	cat "$scratch/log" >&2
	stop_scratch_etcd
	return 1
}

how=started
save_from_scratch || {
	# As a last resort, copy the database, which lacks the writes that are only in the write-ahead log.
	# The original is used, because etcd has written to the copy.
	how=copied
	printf 'reason=%s\n' "$reason"
	stop_for_copy
	cp "$data_dir/member/snap/db" "$file.new"
}
clean_up
keep_snapshot "$how"
