# Without quorum, k0s never lists the members. The next round then finds out why.
- name: Wait for the started controllers
  hosts: "{{ cluster.etcd.start if cluster.distribution == 'k0s' else [] }}"
  gather_facts: false
  become: true
  vars:
    rr_phase: Start etcd
    rr_brings_back: etcd
  tasks:
    - name: Wait for quorum
      command: timeout 5 k0s etcd member-list
      environment:
        PATH: /usr/local/bin:/usr/bin:/bin
      register: listed
      until: listed is success
      retries: 12
      delay: 1
      changed_when: false
      ignore_errors: true
