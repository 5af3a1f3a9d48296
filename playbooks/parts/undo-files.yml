# Puts back the certificates and configuration that a run replaced. `rrecover undo` runs this, and sets `rr_undo`:
#
#   runs      the run, and those that continued it
#   webhooks  the run's repairs of webhooks
- import_playbook: replace-files.yml

- name: Put webhooks back
  hosts: "{{ rr_undo.webhooks | map(attribute='host') | unique | list }}"
  gather_facts: false
  become: true
  tasks:
    - name: Let the webhook fail closed again
      kubectl: >-
        patch --patch {{ {'webhooks': [{'name': item.fix.webhook, 'failurePolicy': 'Fail'}]} | to_json | quote }}
        -- {{ item.fix.object | quote }}
      loop: "{{ rr_undo.webhooks | selectattr('host', 'equalto', inventory_hostname) | list }}"
      loop_control:
        label: "{{ item.fix.webhook }}"
      destructive: true
      undo: rrecover play recover-control-plane

- name: Verify what was down before
  hosts: "{{ rr_changed_hosts | list }}"
  gather_facts: false
  become: true
  vars:
    healthy_before: "{{ rr_changed_hosts[inventory_hostname] }}"
  tasks:
    - name: Wait until all members are healthy
      etcd_health:
        deadline: 120
      when: healthy_before.etcd is false

    - name: Wait until the API server is ready
      static_pod:
        name: kube-apiserver
        state: current
      when: healthy_before.api_server is false
      timeout: 600
