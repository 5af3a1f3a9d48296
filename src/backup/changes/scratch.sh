# shellcheck shell=sh
# Restores $snapshot in the current directory and runs etcd on it, until standard input ends; then removes the directory.
# So nothing is left if the caller is killed. etcd listens on the socket `client:1`. A line on standard input restarts it
# with TLS, and with `root.crt` as the certificate of its user `root`.
: inputs "${snapshot-}"

set -eu
umask 077
here=$PWD process=''
stop() {
	[ -z "$process" ] || { kill -KILL "$process" && wait "$process"; } 2>/dev/null || :
}
trap 'stop; rm -rf "$here"' EXIT
trap 'exit 1' HUP INT TERM PIPE

# A long election timeout is also the least time to live of a lease, which must not expire during a replay.
start() {
	url=$1
	shift
	rm -f client:1 peer:1
	! etcd --help 2>&1 | grep -q -e --unsafe-no-fsync || set -- "$@" --unsafe-no-fsync
	env -i PATH="$PATH" etcd --name replay --data-dir data --listen-client-urls "$url" \
		--advertise-client-urls http://localhost:1 --listen-peer-urls unix://peer:1 --election-timeout 5000 \
		--heartbeat-interval 500 --quota-backend-bytes $((100 << 30)) --max-txn-ops 100000000 \
		--max-request-bytes $((1 << 30)) --snapshot-count 5000 "$@" >log 2>&1 </dev/null &
	process=$!
	until [ -S client:1 ]; do
		kill -0 "$process" 2>/dev/null || { tail -n 3 log >&2 && exit 1; }
		sleep 0.05
	done
	echo listening
}

tool=etcdutl
command -v etcdutl >/dev/null || tool=etcdctl
env -i PATH="$PATH" ETCDCTL_API=3 "$tool" snapshot restore "$snapshot" --data-dir data --name replay \
	--initial-cluster replay=http://localhost:1 --initial-advertise-peer-urls http://localhost:1 >log 2>&1 </dev/null ||
	{ tail -n 3 log >&2 && exit 1; }
start unix://client:1
read -r _ || exit 0
stop
printf '%s\n' '[req]' distinguished_name=name '[name]' '[leaf]' subjectAltName=DNS:localhost >openssl.cnf
openssl req -x509 -newkey rsa:2048 -nodes -days 1 -subj /CN=root -config openssl.cnf -extensions leaf \
	-keyout root.key -out root.crt >log 2>&1 || { cat log >&2 && exit 1; }
start unixs://client:1 --cert-file root.crt --key-file root.key --trusted-ca-file root.crt --client-cert-auth
read -r _ || :
