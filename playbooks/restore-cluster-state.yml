# Rolls a healthy cluster back to an etcd snapshot, for example after an accidental deletion.
#
#   rrecover play restore-cluster-state -i inventory/mycluster -e etcd_snapshot=snapshot.db
#
# Everything written after the snapshot is lost. The current state is saved first, on a host and on this machine, for
# `rrecover undo`. etcd is down during the restore.
- decide: restore-cluster-state
- import_playbook: parts/recover.yml
