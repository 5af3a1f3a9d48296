# shellcheck shell=sh
# Moves a data directory's contents aside. Appended to the script in place.rs. With check=yes, only reports whether
# there is something to move.
: inputs "${aside-} ${check-} ${data_dir-} ${run-}"

# A file in the directory's place is no etcd data, but keeps a new member from creating its own.
[ ! -f "$data_dir" ] || aside=$data_dir.file-$run
if [ ! -f "$data_dir" ] && [ -z "$(old_entries)" ] && ! has_outer_log; then
	echo empty
	exit 0
fi
# In check mode, earlier steps did not really stop etcd.
[ "$check" = no ] || {
	printf 'would %s\n' "$aside"
	exit 0
}
must_be_stopped
[ ! -f "$data_dir" ] || mv "$data_dir" "$aside"
[ -d "$data_dir" ] || mkdir -m 700 "$data_dir"
owner=$(stat -c %u:%g "$data_dir") mode=$(stat -c %a "$data_dir")
move_to "$aside"
# etcd creates a missing data directory, but not the missing target of a symbolic link.
if [ ! -d "$data_dir" ]; then
	mkdir -m "$mode" "$data_dir"
	chown "$owner" "$data_dir"
	label_like "$aside" "$data_dir"
	relabel "$data_dir"
fi
printf 'moved %s\n' "$aside"
