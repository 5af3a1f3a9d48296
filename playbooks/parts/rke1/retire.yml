# `rke up` would start the old container as it was, and it would not join.
- name: Retire RKE's etcd containers
  hosts: >-
    {{ cluster.etcd.retire | difference(cluster.etcd.promised | map(attribute='host') | list)
       if cluster.distribution == 'rke1' else [] }}
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars:
    rr_phase: Stop etcd
  tasks:
    - name: Move the old container aside
      shell: |
        docker container inspect etcd >/dev/null 2>&1 || exit 0
        docker rename etcd etcd.rrecover-{{ run_id }}
      destructive: true
      undo: docker rename etcd.rrecover-<run> etcd
