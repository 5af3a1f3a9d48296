# shellcheck shell=sh
# Prints the size of a snapshot file, and what etcd's tool says of it. Stands behind on_host.sh.
: inputs "${file-}"

set -eu
size=$(stat -L -c %s "$file")
echo "size=$size"
# etcdctl 3.6 has no such subcommand, prints help and exits with 0: what is no JSON is no status.
if command -v etcdutl >/dev/null 2>&1; then
	etcdutl snapshot status "$file" -w json
elif command -v etcdctl >/dev/null 2>&1; then
	etcdctl snapshot status "$file" -w json 2>/dev/null
fi
