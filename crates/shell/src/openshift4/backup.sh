# shellcheck shell=sh
: outputs "${temporary-}"

files="$files /usr/local/bin/cluster-*.sh /usr/local/bin/*-restore.sh /usr/local/bin/disable-etcd.sh"
files="$files /etc/mco /etc/machine-config-daemon"
# What snapshot.sh left for this backup.
temporary=/var/lib/rrecover/openshift
