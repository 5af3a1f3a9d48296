# shellcheck shell=sh
files="$files /etc/origin /etc/systemd/system/origin-* /etc/systemd/system/atomic-openshift*"
files="$files /etc/sysconfig/atomic-openshift-* /etc/sysconfig/origin-*"
[ ! -d /etc/origin ] || binaries="$binaries openshift oc kubectl hyperkube"
