# `rke up` would make members anew where it knows their hosts already, and those would form a second, empty cluster.
# Before anything changes, so that a run that is cut off does it again.
- name: Tell RKE which members it has to add
  hosts: >-
    {{ [cluster.etcd.coordinator]
       if cluster.distribution == 'rke1' and cluster.etcd.action in ['repair', 'restore'] else [] }}
  gather_facts: false
  vars:
    rr_about: etcd.dead
    rr_phase: Stop etcd
    forget: "{{ groups.etcd | difference(cluster.etcd.promised | map(attribute='host') | list) }}"
  tasks:
    - name: Take lost members out of its state file
      rke_nodes:
        file: "{{ rke_state_file }}"
        # RKE knows a host by its address, and a replacement may have another name.
        forget: >-
          {{ forget + forget | map('extract', hostvars) | selectattr('ansible_host', 'defined') | map(attribute='ansible_host') | list }}
      register: state
      when: rke_state_file is defined and forget | length > 0

    - name: Say what is left to do
      debug:
        msg: >-
          there is no {{ rke_state_file }}: where it is, first take {{ forget | join(', ') }} out of `cluster.yml` and run
          `rke up`; if they are still in it, `rke up` makes a second, empty etcd
      when: state.missing | default(false)
