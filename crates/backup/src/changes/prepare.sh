# shellcheck shell=sh
# Prepares a temporary etcd for a replay, on this machine or on a host. Follows scratch_etcd.sh.
: outputs "${scratch_flags-}"

# prepare_replay SNAPSHOT: restores it in the current directory, and sets etcd's flags.
prepare_replay() {
	restore_into_scratch "$1"
	# A long election timeout also raises the minimum TTL of leases, which must not expire during a replay.
	scratch_flags="--data-dir data --election-timeout 5000 --heartbeat-interval 500 --max-txn-ops 100000000
		--max-request-bytes $((1 << 30)) --snapshot-count 5000"
	! etcd --help 2>&1 | grep -q -e --unsafe-no-fsync || scratch_flags="$scratch_flags --unsafe-no-fsync"
	# The client verifies the server's certificate, which therefore needs a name and must not be marked as a CA.
	printf '%s\n' '[req]' distinguished_name=name x509_extensions=leaf '[name]' '[leaf]' subjectAltName=DNS:localhost >leaf.cnf
	export OPENSSL_CONF=leaf.cnf
}
