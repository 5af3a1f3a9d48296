# shellcheck shell=sh
# Creates the directories given as arguments. `looks` has a line per directory: `MODE OWNER GROUP`, or empty if unknown.
: inputs "${looks-}"

umask 022
printf '%s' "$looks" | while read -r mode owner group; do
	if [ ! -d "$1" ]; then
		# A parallel copy may be creating the same directory.
		mkdir -m "${mode:-755}" -- "$1" || [ -d "$1" ] || exit 1
		# The owner may not exist here.
		chown -- "$owner" "$1" 2>/dev/null
		chgrp -- "$group" "$1" 2>/dev/null
		relabel "$1"
	fi
	shift
done
