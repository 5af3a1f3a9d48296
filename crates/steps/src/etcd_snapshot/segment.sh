# shellcheck shell=sh
# Reads the last segment of a write-ahead log. `formats::wal` interprets the bytes.

# find_segment DIRECTORY: sets segment, and fails if there is none.
find_segment() {
	for segment in "$1"/*.wal; do :; done
	[ -f "$segment" ]
}

# slice OFFSET LENGTH: prints that range of the segment.
slice() {
	tail -c "+$(($1 + 1))" "$segment" 2>/dev/null | head -c "$2"
}

# Prints the segment's checksum and size, an offset after which it has only zeros, and its name.
describe_segment() {
	checksum=$(cksum <"$segment") || return
	low=0 high=${checksum#* }
	while [ $((high - low)) -gt 512 ]; do
		middle=$(((low + high) / 2))
		if [ "$(slice "$middle" $((high - middle)) | cksum)" = "$(head -c $((high - middle)) /dev/zero | cksum)" ]; then
			high=$middle
		else
			low=$middle
		fi
	done
	printf '%s\n' "$checksum $high ${segment##*/}"
}
