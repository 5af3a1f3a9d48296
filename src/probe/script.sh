# shellcheck shell=sh
# What the probe scripts begin with. Set before: command_seconds, how long one command may take.
: inputs "${command_seconds-}"

# A file or a log before it may end in the middle of a line.
section() {
	current=$1
	printf '\n== %s\n' "$1"
}
lines() { sed 's/^/|/'; }

# Replaces the limit in every `timeout SECONDS COMMAND` that follows, which is meant for an idle host. A command that
# is too slow even then is reported: its missing output would be read as "not installed".
exec 4>&2
timeout() {
	shift
	command timeout "$command_seconds" "$@" 4>&-
	status=$?
	# The second is busybox's.
	case $status in 124 | 143) echo "unanswered $current" >&4 ;; esac
	return $status
}

section begin
date '+|%s %N'
section user
id -u | lines
section layout
