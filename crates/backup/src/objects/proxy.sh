# shellcheck shell=sh
# Changes to a new directory, and serves the API there on `socket` if the host has curl. The caller defines `client`
# (kubectl). The current directory is private and in memory. The caller discards it, and kills the processes that are
# left running.

here=$(mktemp -d "$PWD/list.XXXXXX") && cd "$here" || exit

# kubectl takes a while to start: where there is curl, one is enough.
if command -v curl >/dev/null 2>&1; then
	# It must not hold the output open, which ends when the list does.
	(
		exec >/dev/null 2>&1
		client proxy --unix-socket="$here/socket"
	) &
	end=$(($(date +%s) + 30))
	until [ -S socket ] || [ "$(date +%s)" -gt "$end" ]; do pause 0.1; done
fi
