# shellcheck shell=sh
# Creates the directories given as arguments. `looks` has one line for each: `MODE OWNER GROUP`, or an empty one.
: inputs "${looks-}"

umask 022
printf '%s' "$looks" | while read -r mode owner group; do
	if [ ! -d "$1" ]; then
		# Another copy may be creating it, too.
		mkdir -m "${mode:-755}" -- "$1" || [ -d "$1" ] || exit 1
		# The owner may not exist here.
		chown -- "$owner" "$1" 2>/dev/null
		chgrp -- "$group" "$1" 2>/dev/null
		relabel "$1"
	fi
	shift
done
