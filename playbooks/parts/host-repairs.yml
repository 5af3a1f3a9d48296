# Repairs the units and files that keep a control plane from running. What is replaced stays in /var/lib/rrecover/<run>.
- name: Repair hosts
  hosts: "{{ cluster.repairs | default([]) | map(attribute='host') | unique | list }}"
  gather_facts: false
  become: true
  vars:
    repairs: "{{ cluster.repairs | selectattr('host', 'equalto', inventory_hostname) | list }}"
  tasks:
    # If a repair fails, the next round tries another copy of the file, or reports what is still broken. A
    # database has no other copy, and a cluster that works without its restore must not count as rolled back.
    - name: Make the repair
      host_repair:
        fix: "{{ item.fix }}"
      loop: "{{ repairs }}"
      loop_control:
        label: "{{ item.what }}"
      register: repaired
      ignore_errors: "{{ repairs[0].fix.kind not in ['database', 'undelete'] }}"
      timeout: 600
      destructive: true
      undo: rrecover undo

    # A running process may still have what its files have lost, so a failed repair restarts nothing. The run waits for
    # the units with its next probe.
    - name: Restart what was repaired
      shell: |
        systemctl daemon-reload
        systemctl reset-failed {{ item | quote }} 2>/dev/null
        systemctl restart --no-block {{ item | quote }}
      loop: "{{ repairs | map(attribute='units') | flatten | unique | list }}"
      when: repaired is success
      ignore_errors: true

    - name: Restart the pod that has read a damaged file
      static_pod:
        name: "{{ item }}"
        state: restarted
        graceful: false
        deadline: 45
      loop: "{{ repairs | selectattr('pod', 'defined') | map(attribute='pod') | list }}"
      when: repaired is success
      ignore_errors: true
