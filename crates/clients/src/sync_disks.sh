# shellcheck shell=sh
# sync_disks PATH...: flushes the file systems of these paths. Plain `sync` waits for all file systems, and hangs if the
# server of a network mount is gone; it is only the fallback for a `sync` without -f.
sync_disks() {
	sync -f -- "$@" 2>/dev/null || sync
}
