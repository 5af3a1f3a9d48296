# Retires control planes. OKD's name for `remove-node`: they leave the load balancer, are drained, leave etcd, and are
# reset (on OKD 3, only stopped) and deleted.
#
#   rrecover play deprecate-master -i inventory/mycluster -e node=master3
- decide: remove-node
- import_playbook: parts/leave.yml
