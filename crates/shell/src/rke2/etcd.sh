# shellcheck shell=sh
# The etcd of an RKE2 server is a static pod, which has a log of its own.
: inputs "${deployment-} ${unit-}"
: outputs "${logs_as_pod-}"

[ "$deployment:$unit" != embedded:rke2-server ] || logs_as_pod=yes
