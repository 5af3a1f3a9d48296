# Dead or leaving members are removed one at a time, waiting until the others are healthy: each still counts towards
# quorum. A removed member stops by itself.
- name: Remove etcd members
  hosts: >-
    {{ [cluster.etcd.coordinator]
       if (cluster.etcd.dead or cluster.etcd.action == 'repair') and not cluster.etcd.embedded else [] }}
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars:
    rr_about: etcd.dead
  tasks:
    - name: Remove the member and wait until the others are healthy
      etcd_member:
        state: absent
        id: "{{ item.id }}"
        retries: "{{ etcd_retries | default(4) }}"
      loop: "{{ cluster.etcd.dead }}"
      loop_control:
        label: "{{ item.name or item.peer_urls | join(',') }}"
      destructive: true
      undo: none; add its host again as a new member

    # Alarms outlive their members, and etcd accepts no writes while one is active.
    - name: Clear alarms of removed members
      etcd_member:
        state: disarmed

- import_playbook: openshift4/secrets.yml
