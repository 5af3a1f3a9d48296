# Retires workers and infrastructure nodes. OKD's name for `remove-node`: they are drained, reset and deleted.
#
#   rrecover play deprecate-node -i inventory/mycluster -e node=node4,node5
- decide: remove-node
- import_playbook: parts/leave.yml
