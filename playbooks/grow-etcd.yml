# Adds the new hosts in `etcd` as etcd members, one at a time.
#
#   rrecover play grow-etcd -i inventory/mycluster
#
# Binaries, configuration and certificates come from an existing member. If a member is broken, use
# `recover-control-plane` instead.
- decide: grow-etcd
- import_playbook: parts/grow-etcd.yml
- import_playbook: parts/settle-etcd.yml
- import_playbook: parts/api-servers.yml
- import_playbook: parts/kubeadm.yml
