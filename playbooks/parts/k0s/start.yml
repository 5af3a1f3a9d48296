# Without quorum, k0s never lists the members. The next round then finds out why.
- name: Wait for the started controllers
  hosts: "{{ cluster.etcd.start if cluster.distribution == 'k0s' else [] }}"
  gather_facts: false
  become: true
  vars:
    rr_phase: Start etcd
    rr_brings_back: etcd
  tasks:
    - name: Wait for quorum, or until the controller exits
      shell: |
        shown() { systemctl show k0scontroller --property=SubState,NRestarts; }
        started=$(shown)
        for _ in $(seq 12); do
          ! timeout 5 k0s etcd member-list || exit 0
          [ "$(shown)" = "$started" ] || exit 1
          sleep 1
        done
        exit 1
      environment:
        PATH: /usr/local/bin:/usr/bin:/bin
      changed_when: false
      ignore_errors: true
