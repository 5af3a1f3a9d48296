# shellcheck shell=sh
# Defines the helpers that every probe script starts with. Inputs: command_seconds, the timeout of one command, and
# `identifies`, if the host's time and user are wanted. Most of a probe's time goes into starting processes, so the
# scripts avoid subshells and text tools where the shell can do the work.
: inputs "${command_seconds-} ${identifies-}"

# Starts a section on a new line, because the preceding file or log may lack a final newline.
section() {
	current=$1
	printf '\n== %s\n' "$1"
}
# Prints its input as lines of a section. It replaces the shell, so it must be part of a pipeline.
lines() { exec sed 's/^/|/'; }
newline='
'
# show TEXT...: the same for short texts.
show() {
	for rest; do
		while printf '|%s\n' "${rest%%"$newline"*}"; do
			case $rest in *"$newline"*) rest=${rest#*"$newline"} ;; *) break ;; esac
		done
	done
}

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
[ -z "${identifies-}" ] || date '+|%s %N'
section user
[ -z "${identifies-}" ] || { printf '|' && id -u; }
section layout
