# Retires workers and infrastructure nodes. OKD's name for `remove-node`: they are drained, reset (on OKD 3, only
# stopped) and deleted.
#
#   rrecover play deprecate-node -i inventory/mycluster -e node=node4,node5
- decide: remove-node
- import_playbook: parts/leave.yml
