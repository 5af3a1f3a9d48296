# Prepares a control plane to be the first in its group, as Kubespray needs it. Afterwards move it to the top of the
# inventory; then the old first one can be removed.
#
#   rrecover play promote-first-control-plane -i inventory/mycluster -e node=node2
#
# The built-in playbooks don't depend on a first host: they use any healthy one.
- decide: promote-first-control-plane
- name: Copy the etcd CA key
  hosts: >-
    {{ [cluster.kube.coordinator]
       if cluster.etcd.ca_host and cluster.kube.coordinator in groups['etcd'] | default([]) else [] }}
  gather_facts: false
  become: true
  tasks:
    - name: Copy the key from a member
      peer_copy:
        from: "{{ cluster.etcd.ca_host }}"
        path: "{{ cluster.layout[cluster.etcd.ca_host].ca_key }}"
      when: inventory_hostname != cluster.etcd.ca_host
      no_log: true
- import_playbook: parts/kubeadm.yml
- name: Show what is left to do
  hosts: "{{ [cluster.kube.coordinator] }}"
  gather_facts: false
  tasks:
    # Kubespray's default names go by the place in the group.
    - name: Show the inventory changes
      debug:
        msg: >-
          In the inventory, set `etcd_member_name` for each host in `etcd`
          ({% for one in cluster.etcd.promised %}{{ one.host }}: {{ one.name }}{{ '' if loop.last else ', ' }}{% endfor %}),
          then move {{ inventory_hostname }} to the top of `kube_control_plane` and `etcd`.
