# shellcheck shell=sh
# Marks all entries in the write-ahead log of the copy in $scratch as committed. Follows segment.sh.
# commit_record holds the record as octal escapes, or is empty if there is none to add.
: inputs "${commit_offset-} ${commit_record-} ${scratch-} ${segment-} ${segment_checksum-}"

# Appends the commit record to the log. Fails if there is none, or it cannot be written.
commit_all() {
	[ -n "$commit_record" ] || return 1
	if ! find_segment "$scratch/member/wal" || [ "$(cksum <"$segment")" != "$segment_checksum" ]; then
		refuse "etcd's write-ahead log changed while it was read; the data was not modified" \
			"stop etcd on this host, then run again"
	fi
	# dd also truncates the segment, which removes a torn record.
	printf %b "$commit_record" | dd of="$segment" bs=8 seek=$((commit_offset / 8)) 2>/dev/null
}

# etcd erases everything after the last record that it accepts. If ours is still there, etcd has read all earlier ones.
commit_was_read() {
	expected=$(printf %b "$commit_record" | cksum)
	[ "$(slice "$commit_offset" "${expected#* }" | cksum)" = "$expected" ]
}
