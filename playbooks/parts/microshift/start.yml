# MicroShift reports that it has started once its API server is ready. Its hosts have no etcdctl.
- name: Wait for MicroShift
  hosts: "{{ cluster.etcd.start if cluster.distribution == 'microshift' else [] }}"
  gather_facts: false
  become: true
  vars:
    rr_phase: Start etcd
    rr_brings_back: etcd
  tasks:
    - name: Wait for its service
      command: systemctl start microshift
      changed_when: false
      timeout: 300
      ignore_errors: true
