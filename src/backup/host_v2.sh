# shellcheck shell=sh
# Sends what etcd holds for its old API as the tar of a data directory; nothing where that API is off. A snapshot
# has none of it. Stands behind on_host.sh. etcd starts on it once with
# --force-new-cluster.
: inputs "${data-}"

set -eu
has_v2 || exit 0
umask 077
scratch=$(mktemp -d /var/tmp/rrecover-v2.XXXXXX)
trap 'rm -rf "$scratch"' EXIT
trap 'exit 1' HUP INT TERM
ETCDCTL_API=2 etcdctl backup --data-dir "$data" --backup-dir "$scratch/etcd" >&2
tar -C "$scratch" -cf - etcd
