# shellcheck shell=sh
# Defines the helpers that every probe script starts with. Input: command_seconds, the timeout of one command.
: inputs "${command_seconds-}"

# Starts a section on a new line, because the preceding file or log may lack a final newline.
section() {
	current=$1
	printf '\n== %s\n' "$1"
}
lines() { sed 's/^/|/'; }

# Overrides the limit of every later `timeout SECONDS COMMAND`, which assumes an idle host. A command that still times
# out is reported, because its missing output would otherwise be read as "not installed".
exec 4>&2
timeout() {
	shift
	command timeout "$command_seconds" "$@" 4>&-
	status=$?
	# BusyBox's timeout exits with 143.
	case $status in 124 | 143) echo "unanswered $current" >&4 ;; esac
	return $status
}

section begin
date '+|%s %N'
section user
printf '|' && id -u
section layout
