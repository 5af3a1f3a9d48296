# shellcheck shell=sh
# Has OpenShift take a backup with its own script, and sends the snapshot. The other half, the resources of the static
# pods, stays here until the host's files are sent.
set -eu
umask 077
place=/var/lib/rrecover/openshift
rm -rf "$place"
trap '[ $? = 0 ] || rm -rf "$place"' EXIT
trap 'exit 1' HUP INT TERM
/usr/local/bin/cluster-backup.sh "$place" >&2
cat "$place"/snapshot_*.db
rm "$place"/snapshot_*.db
