# Checks whether etcd and Kubernetes are ready for an upgrade. Changes nothing.
#
#   rrecover play check-upgrade -i inventory/mycluster
#
# It exits with 3 and names what to fix first: unhealthy members, learners, alarms, stale members in a database that
# etcd 3.6 would load, mixed versions, kubelets that are too old for the next Kubernetes, certificates that expire
# within 30 days, a database near its quota, nodes that are not ready.
#
# A rollback needs a backup. If a store is configured, by `rrecover backup init` or in the environment,
# the newest one must be less than a day old, and `rrecover backup rehearse` must have verified it.
- decide: check-upgrade
