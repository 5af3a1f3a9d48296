# shellcheck shell=sh
# Restores the snapshot on standard input, of `kilobytes`, in a temporary etcd, and prints etcd's count of its keys as
# JSON. If it `is_packed`, the input is a `tar` that also has etcd's binaries.
# Follows on_host.sh, which finds the binaries, and scratch_etcd.sh.
: inputs "${is_packed-} ${kilobytes-}"
: outputs "${programs-}"

set -eu
umask 077
scratch=$(mktemp -d /var/tmp/rrecover-trial.XXXXXX)
enter_scratch
# Space for the snapshot, the restored database and its log: a trial must not fill a disk that etcd may use.
free=$(($(free_bytes .) / 1024))
[ "$free" -ge $((kilobytes * 3)) ] || fail "$scratch has $free KiB free, but the trial restore needs $((kilobytes * 3)) KiB"
if [ "$is_packed" = true ]; then
	tar -xf -
	programs=$scratch
	prepend_path "$programs"
else
	cat >snapshot.db
fi

has_etcd_and_client || copy_etcd_from_image "$scratch" || :
has_etcd || missing=etcd
command -v etcdctl >/dev/null 2>&1 || missing=etcdctl
if [ -n "${missing:-}" ]; then
	echo "there is no $missing on this host for the trial restore" >&2
	# NO_BINARY in trial.rs.
	exit 69
fi
restore_into_scratch snapshot.db
rm snapshot.db
run_scratch_etcd --data-dir data
wait_for_scratch_etcd 120 etcdctl get '' --prefix --keys-only --limit=1 -w json
cat answer
