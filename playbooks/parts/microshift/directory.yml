# All of MicroShift's data may be lost, including the directory that etcd's is in.
- name: Prepare MicroShift for the restore
  hosts: "{{ [cluster.etcd.restore.host] if cluster.etcd.restore and cluster.distribution == 'microshift' else [] }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars:
    rr_phase: Back up etcd
  tasks:
    - name: Create its data directory
      file:
        path: "{{ cluster.etcd.restore.data_dir | dirname }}"
        state: directory
        mode: "0700"
