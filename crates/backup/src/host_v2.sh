# shellcheck shell=sh
# Writes the keys of etcd's v2 API, which no snapshot has, to standard output as the tar of a data directory; nothing if
# that API is off. To read them, start etcd on that directory with --force-new-cluster. Follows on_host.sh.
: inputs "${data-}"

set -eu
has_v2 || exit 0
umask 077
scratch=$(mktemp -d /var/tmp/rrecover-v2.XXXXXX)
remove_at_exit "$scratch"
ETCDCTL_API=2 etcdctl backup --data-dir "$data" --backup-dir "$scratch/etcd" >&2
tar -C "$scratch" -cf - etcd
