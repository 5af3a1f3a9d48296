# Removes etcd members permanently; their hosts stay in Kubernetes, except on k3s and RKE2.
#
#   rrecover play remove-etcd -i inventory/mycluster -e node=node4,node5
#
# Refused if etcd would lose quorum. Data is moved aside on the host, never deleted.
- decide: remove-etcd
- import_playbook: parts/leave.yml
