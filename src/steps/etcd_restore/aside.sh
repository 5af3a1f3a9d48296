# shellcheck shell=sh
# Moves a data directory's content aside. Appended to place.sh.
# check=yes only says whether there is something to move.
: inputs "${aside-} ${check-} ${data_dir-}"

if [ -z "$(old_entries)" ] && ! has_outer_log; then
	echo empty
	exit 0
fi
# Under check mode nothing was really stopped before.
[ "$check" = no ] || {
	printf 'would %s\n' "$aside"
	exit 0
}
must_be_stopped
[ -d "$data_dir" ] || mkdir "$data_dir"
owner=$(stat -c %u:%g "$data_dir") mode=$(stat -c %a "$data_dir")
move_to "$aside"
# etcd creates a missing directory, but not one that a link leads to.
if [ ! -d "$data_dir" ]; then
	mkdir -m "$mode" "$data_dir"
	chown "$owner" "$data_dir"
	relabel "$data_dir"
fi
printf 'moved %s\n' "$aside"
