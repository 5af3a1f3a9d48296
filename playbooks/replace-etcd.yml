# Replaces etcd members: the new ones join, then the old ones are removed.
#
#   rrecover play replace-etcd -i inventory/mycluster -e node=node1
#
# Add the new hosts to `etcd` first, and keep the old ones there. If an old one is already dead, use
# `recover-control-plane` instead, which removes it first.
- decide: replace-etcd
- import_playbook: parts/grow-etcd.yml
- import_playbook: parts/leave.yml
