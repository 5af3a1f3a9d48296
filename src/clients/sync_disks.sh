# shellcheck shell=sh
# sync_disks PATH...: waits until the file systems of these paths have written all. `sync` alone waits for every one that
# the host has, and for ever where the server of a network mount is gone; it is only for a `sync` that knows no -f.
sync_disks() {
	sync -f -- "$@" 2>/dev/null || sync
}
