# Adds the new hosts in `kube_node` as worker nodes.
#
#   rrecover play scale -i inventory/mycluster --limit node4
#
# Existing nodes are left alone; binaries, configuration and images are copied from one of them.
- decide: scale
- import_playbook: parts/kubeadm.yml
- import_playbook: parts/join.yml
