# shellcheck shell=sh
# Defines the functions that every script of a step or a backup may use.

# fail MESSAGE
fail() { printf '%s\n' "$1" >&2; exit 1; }

# refuse REASON HINT: exits because a safety rule forbids the change.
refuse() { printf '%s\n%s\n' "$1" "$2" >&2; exit 3; }

# exists PATH: also succeeds for a dangling link.
exists() { [ -e "$1" ] || [ -L "$1" ]; }

# pause SECONDS: some versions of `sleep` accept no fraction.
pause() { sleep "$1" 2>/dev/null || sleep 1; }

# remove_at_exit PATH: removes it when this shell or subshell exits, also because of a signal.
remove_at_exit() {
	removed_at_exit=$1
	trap 'rm -rf -- "$removed_at_exit"' EXIT
	trap 'exit 1' HUP INT PIPE TERM
}

# free_bytes PATH: prints the space that is available on its file system.
free_bytes() {
	df -Pk "$1" | { read -r _ && read -r _ _ _ kilobytes _ && echo $((kilobytes * 1024)); }
}

# relabel PATH...: sets the SELinux label that the policy has for each path. A new file inherits the label of its
# directory, and keeps it when it is moved, so a confined service may not be allowed to read it.
relabel() { ! command -v restorecon >/dev/null || restorecon "$@" >&2 || :; }

# sync_disks PATH...: flushes the file systems of these paths. Plain `sync` waits for all file systems, and hangs if the
# server of a network mount is gone; it is only the fallback for a `sync` without -f.
sync_disks() { sync -f -- "$@" 2>/dev/null || sync; }

# rewrite FILE COMMAND...: atomically replaces a file with a command's output, and keeps its owner and mode. The kubelet
# ignores a name that starts with a dot.
rewrite() (
	file=$1 new=${1%/*}/.rrecover-${1##*/}.new
	shift
	cp -p -- "$file" "$new" && "$@" >"$new" && { sync "$new" 2>/dev/null || sync; } && mv -- "$new" "$file" && relabel "$file"
)
