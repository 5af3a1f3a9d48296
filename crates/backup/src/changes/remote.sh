# shellcheck shell=sh
# Runs a temporary etcd on this host until standard input closes. Follows on_host.sh and scratch_etcd.sh.
#   files      `NAME:BYTES` of each file on standard input: snapshot.db, and any of etcd's binaries
#   kilobytes  the free space that is needed
#   minor      etcd's version, such as 3.6
# Prints the only certificate that this etcd accepts, its key, and then `listening PORT.`.
: inputs "${files-} ${kilobytes-} ${minor-} ${seconds-}"
: outputs "${extra_url-} ${scratch-}"

set -eu
umask 077
command -v openssl >/dev/null || fail 'there is no openssl'
# Hardened hosts run no binary from /var/tmp.
scratch=$(mktemp -d /var/lib/rrecover-replay.XXXXXX)
enter_scratch
[ "$(free_bytes .)" -ge $((kilobytes * 1024)) ] || fail "/var/lib has less than $kilobytes KiB free"
for file in $files; do
	head -c "${file#*:}" >"${file%:*}"
	chmod u+x "${file%:*}"
done
if ./etcd --version >/dev/null 2>&1; then
	prepend_path "$scratch"
elif ! { has_etcd || copy_etcd_from_image "$scratch"; } || ! is_of_minor etcd "$minor"; then
	fail "there is no etcd $minor, and no backup has one that runs there"
fi
# The first to go when memory ends.
echo 1000 >/proc/self/oom_score_adj
prepare_replay snapshot.db
rm snapshot.db
port=$((20000 + $$ % 9000))
while grep -qs ":$(printf %04X $port) " /proc/net/tcp /proc/net/tcp6; do port=$((port + 1)); done
extra_url=https://127.0.0.1:$port
restart_scratch_etcd_for_root
wait_for_scratch_etcd "$seconds" grep -q ":$(printf %04X $port) " /proc/net/tcp
cat root.crt root.key
echo "listening $port."
timeout "$seconds" cat >/dev/null
