---
ansible_user: rrecover
ansible_become: true
ansible_ssh_private_key_file: /lab/key
ansible_ssh_common_args: >-
  -o UserKnownHostsFile=/lab/known_hosts -o StrictHostKeyChecking=yes
