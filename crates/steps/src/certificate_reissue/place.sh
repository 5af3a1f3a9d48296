# shellcheck shell=sh
# Runs the calls of `replace` on standard input. The old files are kept in `directory`.
: inputs "${directory-}"

set -eu
umask 077
kept=$directory/certificates

# replace FILE COMMAND...: replaces a file with the output of the command, which gets it as its last argument.
replace() {
	path=$(readlink -f "$1")
	shift
	[ -e "$kept$path" ] || { mkdir -p "$kept${path%/*}" && cp -p "$path" "$kept$path"; }
	sync_disks "$kept"
	rewrite "$path" "$@" "$path"
	sync_disks "$path"
}

mkdir -p "$kept"
chmod 0700 "${directory%/*}" "$directory"
eval "$(cat)"
