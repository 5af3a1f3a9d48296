---
ansible_user: rrecover
ansible_become: true
ansible_ssh_private_key_file: /lab/key
ansible_ssh_common_args: >-
  -o UserKnownHostsFile=/lab/known_hosts -o StrictHostKeyChecking=yes

bin_dir: /usr/local/bin
etcd_deployment_type: host
etcd_data_dir: /var/lib/etcd
etcd_events_cluster_enabled: false
ipv4_stack: true
ipv6_stack: false
