# Recovers a cluster with a single control plane. Another name for `recover-control-plane`: it repairs broken units
# and files, starts what is stopped, and restores etcd if its disk is lost.
#
#   rrecover play recover-single-node -i inventory/mycluster -e etcd_snapshot=snapshot.db
- import_playbook: recover-control-plane.yml
