# shellcheck shell=sh
# Prints the size of a snapshot file and the output of `snapshot status` for it. Follows on_host.sh.
: inputs "${file-}"

set -eu
size=$(stat -L -c %s "$file")
echo "size=$size"
# etcdctl 3.6 lacks this subcommand, but prints its help and exits with 0, so the caller reads only JSON.
if command -v etcdutl >/dev/null 2>&1; then
	etcdutl snapshot status "$file" -w json
elif command -v etcdctl >/dev/null 2>&1; then
	etcdctl snapshot status "$file" -w json 2>/dev/null
fi
