# Puts back the damaged files that a salvage replaced. `rrecover undo` runs this, and sets `rr_undo`:
#
#   hosts           for each etcd host or server, the arguments of its step; `database` only for the salvaged one
#   control_planes  the hosts whose controllers may still be stopped
#
# The datastore stays stopped, because it would only crash. What it has written since the salvage is kept.
- name: Put the damaged data back
  hosts: "{{ rr_undo.hosts | list }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars:
    own: "{{ rr_undo.hosts[inventory_hostname] }}"
  tasks:
    - name: Stop the datastore, and put the damaged files back
      salvage:
        state: undone
        run: "{{ own.run }}"
        joined: "{{ own.joined }}"
        server: "{{ own.server or omit }}"
        database: "{{ own.database or omit }}"
        data_dir: "{{ own.data_dir }}"
        token: "{{ own.token }}"
      timeout: 600
      destructive: true
      undo: rrecover play recover-control-plane

- name: Let the controllers start again
  hosts: "{{ rr_undo.control_planes }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Put the controller manager back
      salvage:
        state: released
        wait: false

- name: Remove the report
  hosts: "{{ rr_undo.hosts | list | union(rr_undo.control_planes) }}"
  gather_facts: false
  become: true
  tasks:
    - name: Remove the report of the salvage
      salvage:
        state: confirmed
