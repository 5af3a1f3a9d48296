# Prepares the restore of a database that was salvaged from a copy of damaged files. The restore itself is the usual one.
- name: Stop the crash loop
  hosts: "{{ [cluster.etcd.salvage.host] if cluster.etcd.salvage is defined else [] }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars:
    rr_phase: Stop the damaged datastore
    salvaged: "{{ cluster.etcd.salvage.salvaged }}"
  tasks:
    # A failing start may write to the files.
    - name: Stop it, and check that it has logged nothing since the copy
      salvage:
        state: stopped
        database: "{{ salvaged.paths[0] }}"
        log: "{{ salvaged.paths[1] }}"
        fingerprint: "{{ salvaged.fingerprint }}"
        server: "{{ cluster.etcd.salvage.server or omit }}"
        report: "{{ salvaged.holes.report if salvaged.holes and cluster.etcd.salvage.hold else omit }}"
      timeout: 600
      destructive: true
      undo: rrecover play recover-control-plane

# The controllers delete what has lost its owner. They stay stopped until the operator has confirmed the report.
- name: Stop the controllers
  hosts: "{{ cluster.etcd.salvage.hold if cluster.etcd.salvage is defined else [] }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars:
    rr_same_phase: true
  tasks:
    - name: Stop the controller manager
      salvage:
        state: held
        report: "{{ cluster.etcd.salvage.salvaged.holes.report }}"
      destructive: true
      undo: rrecover play recover-control-plane -e rr_repair=controllers

- name: Start the controllers
  hosts: "{{ cluster.etcd.release | default([]) }}"
  serial: 1
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Start the controller manager
      salvage:
        state: released
      timeout: 600

    - name: Remove the confirmed report
      salvage:
        state: confirmed
      vars: {rr_detail: true}
