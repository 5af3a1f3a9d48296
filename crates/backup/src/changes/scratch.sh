# shellcheck shell=sh
# Restores $snapshot below the current directory and runs a temporary etcd on it until standard input closes, so nothing is
# left if the caller is killed. A line on standard input restarts etcd with TLS, and with `root.crt` as the certificate
# of its user `root`. Follows prepare.sh.
: inputs "${scratch_flags-} ${seconds-} ${snapshot-}"
: outputs "${scratch-}"

set -eu
umask 077
scratch=$PWD/running
mkdir "$scratch"
# The binaries are one directory up, and stay there for another attempt on a host.
prepend_path ..
enter_scratch
prepare_replay "$snapshot"
run_scratch_etcd "$scratch_flags"
wait_for_scratch_etcd "$seconds" true
echo listening
read -r _ || exit 0
restart_scratch_etcd_for_root
wait_for_scratch_etcd "$seconds" true
echo listening
read -r _ || :
