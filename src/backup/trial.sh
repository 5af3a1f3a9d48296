# shellcheck shell=sh
# Restores a snapshot in a scratch directory, starts etcd on it and reads from it. Stands behind
# on_host.sh, which finds the programs. Standard input is the snapshot, of `kilobytes`. Prints etcd's answer.
#
# Nothing is heard outside: etcd listens on sockets in that directory, which only its owner enters.
: inputs "${kilobytes-}"

set -eu
umask 077
process=
scratch=$(mktemp -d /var/tmp/rrecover-trial.XXXXXX)
clean_up() {
	if [ -n "$process" ]; then
		kill "$process" 2>/dev/null || :
		wait "$process" 2>/dev/null || :
	fi
	cd /
	rm -rf "$scratch"
}
trap clean_up EXIT
trap 'exit 129' HUP
trap 'exit 130' INT
trap 'exit 143' TERM
# Nobody listens any more.
trap 'exit 141' PIPE
cd "$scratch"
# The snapshot, what becomes of it, and its log: a disk that etcd lives on must not fill up for a trial.
free=$(df -Pk . | awk 'NR == 2 { print $4 }')
if [ "$free" -lt $((kilobytes * 3)) ]; then
	echo "$scratch has $free KiB free, the trial needs $((kilobytes * 3))" >&2
	exit 1
fi
cat >snapshot.db

tool=etcdutl
command -v etcdutl >/dev/null 2>&1 || tool=etcdctl
has_etcd || missing=etcd
for program in etcdctl "$tool"; do
	command -v "$program" >/dev/null 2>&1 || missing=$program
done
if [ -n "${missing:-}" ]; then
	echo "there is no $missing here to try the restore with" >&2
	# NO_BINARY in trial.rs.
	exit 69
fi
"$tool" snapshot restore snapshot.db --data-dir data --name trial \
	--initial-cluster trial=http://localhost:1 --initial-advertise-peer-urls http://localhost:1 \
	>log 2>&1 || {
	cat log >&2
	exit 1
}
rm snapshot.db

# shellcheck disable=SC2086 # several flags
start_etcd() {
	env -i PATH="$PATH" etcd --name trial --data-dir data \
		--listen-client-urls "$url" --advertise-client-urls http://localhost:1 \
		--listen-peer-urls unix://peer:1 $root_flags >log 2>&1 </dev/null &
	process=$!
}
url=unix://client:1 root_flags='' root_variables=''
start_etcd
end=$(($(date +%s) + 120))
# shellcheck disable=SC2086 # several variables
until answer=$(env -i PATH="$PATH" ETCDCTL_API=3 $root_variables timeout 15 etcdctl --endpoints "$url" \
	get '' --prefix --keys-only --limit=1 -w json 2>errors); do
	# Its authentication is on.
	if [ -z "$root_flags" ] && grep -q 'user name is empty' errors && trust_new_root .; then
		kill "$process"
		wait "$process" || :
		url=unixs://client:1
		start_etcd
	fi
	if ! kill -0 "$process" 2>/dev/null || [ "$(date +%s)" -ge "$end" ]; then
		tail -n 3 log >&2
		exit 1
	fi
	sleep 0.2 2>/dev/null || sleep 1
done
printf '%s\n' "$answer"
