# Removes etcd members permanently; their hosts stay in Kubernetes.
#
#   rrecover play remove-etcd -i inventory/mycluster -e node=node4,node5
#
# Refused if etcd would lose quorum. Data is moved aside on the host, never deleted.
- decide: remove-etcd
- import_playbook: parts/leave.yml
