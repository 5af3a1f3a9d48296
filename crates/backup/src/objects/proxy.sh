# shellcheck shell=sh
# Changes to a new directory, and serves the API there on `socket` if the host has curl. The caller defines `client`
# (kubectl). The current directory is private and in memory. The caller discards it, and kills the processes that are
# left running.

socket=$PWD/api.socket
here=$(mktemp -d "$PWD/list.XXXXXX") && cd "$here" && ln -s "$socket" socket || exit
remove_at_exit "$here"

# kubectl takes a while to start: where there is curl, one is enough, also for the later commands in a sandbox.
if command -v curl >/dev/null 2>&1 && ! curl --silent --max-time 10 --unix-socket socket http://localhost/version >/dev/null; then
	rm -f "$socket"
	# It must not hold the output open, which ends when the list does.
	(exec >/dev/null 2>&1 && cd .. && client proxy --unix-socket="$socket") &
	end=$(($(date +%s) + 30))
	until [ -S socket ] || [ "$(date +%s)" -gt "$end" ]; do pause 0.1; done
fi
