# shellcheck shell=sh
# Takes a backup with OpenShift's own script, and sends the snapshot. The other half of the backup, the static pod
# resources, stays here until the host's files are sent.
set -eu
umask 077
place=/var/lib/rrecover/openshift
rm -rf "$place"
trap '[ $? = 0 ] || rm -rf "$place"' EXIT
trap 'exit 1' HUP INT TERM
/usr/local/bin/cluster-backup.sh "$place" >&2
cat "$place"/snapshot_*.db
rm "$place"/snapshot_*.db
