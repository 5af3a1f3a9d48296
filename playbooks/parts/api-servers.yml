# API servers get the current list of etcd members. After a restore or a renewal they are restarted, so that they
# drop cached data and read the new certificates.

- import_playbook: kubeadm/api-servers.yml
  vars:
    before_members: false
    rr_phase: Update the control planes
- import_playbook: rke1/api-servers.yml
- import_playbook: okd3/api-servers.yml
