# shellcheck shell=sh
# Defines the functions that change one kubeconfig, and then print its path. Each takes that path, the path of the file
# without links, and the command that restarts its reader. The old files are kept in `directory`.
: inputs "${check-} ${directory-}"

# A kubeconfig and the restart of its reader belong together: afterwards nothing would show who still has the old address.
trap '' HUP PIPE

# point PATH FILE RESTART SCRIPT: applies a sed script.
point() {
	kept=$directory/kubeconfigs$2
	[ "$check" = yes ] || {
		(umask 077 && mkdir -p "${kept%/*}") && cp -p "$2" "$kept" && rewrite "$2" sed "$4" "$2" && eval "$3"
	} || exit 1
	printf '%s\n' "$1"
}

# revert PATH FILE RESTART: puts the old file back, if this run has kept one.
revert() {
	kept=$directory/kubeconfigs$2
	[ -f "$kept" ] || return 0
	[ "$check" = yes ] || { rewrite "$2" cat "$kept" && rm "$kept" && eval "$3"; } || exit 1
	printf '%s\n' "$1"
}
