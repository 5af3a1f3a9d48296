# shellcheck shell=sh
# Writes a consistent copy of the SQLite `database` to standard output as a tar, while its server writes to it.
#
# The file changes only when a checkpoint copies pages from the write-ahead log. The log keeps those pages until it starts
# over, which changes its header. So a later copy of the same log corrects every page that changed while the file was read.
: inputs "${database-}"
set -eu

generation() { od -An -tx1 -N 32 "$database-wal" 2>/dev/null | grep . || stat -L -c %y "$database"; }

[ -s "$database" ] || fail "$database is missing or empty"
# SQLite keeps the log next to the target of a link.
database=$(readlink -f "$database")
# What a killed backup has left.
find "${database%/*}/" -maxdepth 1 -name 'rrecover-copy.*' -mmin +60 -exec rm -rf {} +
needed=$(du -kcL "$database" "$database-wal" 2>/dev/null | awk 'END { print $1 * 2 }')
[ "$(free_bytes "$database")" -gt $((needed * 1024)) ] || fail "a copy of $database needs $needed KiB of free space"
copy=$(mktemp -d "${database%/*}/rrecover-copy.XXXXXX")
remove_at_exit "$copy"

for _ in $(seq 20); do
	before=$(generation)
	cp "$database" "$copy/state.db"
	if [ -e "$database-wal" ]; then cat "$database-wal"; fi >"$copy/state.db-wal"
	[ "$(generation)" = "$before" ] || continue
	tar -C "$copy" -cf - state.db state.db-wal
	exit
done
fail "$database changes faster than it can be copied"
