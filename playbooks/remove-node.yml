# Removes nodes from the cluster permanently: workers, control planes and etcd members, online or offline. The first
# host of a group can be removed like any other.
#
#   rrecover play remove-node -i inventory/mycluster -e node=node4,node5
#
# A host that doesn't answer and whose node isn't ready counts as offline: the run doesn't wait for it. Commands run
# on a control plane that is ready and stays. Which members leave etcd, and whether that is safe, is decided before
# anything is changed.
- decide: remove-node
- import_playbook: parts/leave.yml
