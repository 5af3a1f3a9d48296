# shellcheck shell=sh
# Restores $snapshot in the current directory and runs a temporary etcd on it until standard input closes, so nothing is
# left if the caller is killed. A line on standard input restarts etcd with TLS, and with `root.crt` as the certificate
# of its user `root`. Follows scratch_etcd.sh.
: inputs "${seconds-} ${snapshot-}"
: outputs "${scratch-}"

set -eu
umask 077
scratch=$PWD
enter_scratch
restore_into_scratch "$snapshot"
! etcd --help 2>&1 | grep -q -e --unsafe-no-fsync || set -- --unsafe-no-fsync
# A long election timeout also raises the minimum TTL of leases, which must not expire during a replay.
run_scratch_etcd --data-dir data --election-timeout 5000 --heartbeat-interval 500 --max-txn-ops 100000000 \
	--max-request-bytes $((1 << 30)) --snapshot-count 5000 "$@"
wait_for_scratch_etcd "$seconds" true
echo listening
read -r _ || exit 0
# The caller verifies the server's certificate, which therefore needs a name and must not be marked as a CA.
printf '%s\n' '[req]' distinguished_name=name x509_extensions=leaf '[name]' '[leaf]' subjectAltName=DNS:localhost >leaf.cnf
export OPENSSL_CONF=leaf.cnf
restart_scratch_etcd_for_root
wait_for_scratch_etcd "$seconds" true
echo listening
read -r _ || :
