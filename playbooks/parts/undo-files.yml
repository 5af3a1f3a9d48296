# Puts back the certificates and configuration that a run replaced. `rrecover undo` runs this, and sets `rr_undo`:
#
#   runs    the run, and those that continued it
#   hosts   for each host, whether its `etcd` member and its `api_server` are healthy now; null where it has none
#           and whether the run `repaired` it, so that its fault returns
#   webhooks  the run's repairs of webhooks
#
# Hosts on which one of them is down come first. If one that was healthy does not come back, its host gets the newer files
# again and the run stops. Replaced files are kept in /var/lib/rrecover/<run>/replaced.
- name: Put files back
  hosts: "{{ rr_undo.hosts | list }}"
  serial: 1
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars:
    healthy_before: "{{ rr_undo.hosts[inventory_hostname] }}"
  tasks:
    # A restart must not cost the quorum.
    - name: Wait until all members are healthy
      etcd_health:
        deadline: 60
      when: healthy_before.etcd is true

    - name: Put them back, and restart what reads them
      block:
        - name: Put back the files from before the run
          kept_files:
            runs: "{{ rr_undo.runs }}"
          register: put_back
          destructive: true
          undo: rrecover undo
          timeout: 600

        - name: Restart what reads them
          block: &restart
            - name: Reload systemd and the system's CA certificates
              shell: |
                systemctl daemon-reload || exit
                {% if put_back.unread | select('search', '/ca-(trust|certificates)/') | list %}
                if command -v update-ca-trust; then update-ca-trust; else update-ca-certificates; fi
                {% endif %}
              when: put_back.unread | select('search', '/(systemd|ca-trust|ca-certificates)/') | list | length > 0

            # A service that the run broke is started, a disabled one is not. Without quorum, etcd never reports that it
            # has started.
            - name: Restart services
              shell: |
                unit={{ item | quote }}
                systemctl is-active --quiet "$unit" || systemctl is-enabled --quiet "$unit" || exit 0
                systemctl reset-failed "$unit"
                timeout 60 systemctl restart {{ '--no-block' if healthy_before.etcd is false else '' }} "$unit"
              loop: "{{ (put_back.services + put_back.etcd_units) | unique | list }}"
              ignore_errors: "{{ healthy_before.repaired }}"
              timeout: 120

            - name: Wait until kubeadm's etcd runs with its manifest
              static_pod:
                name: etcd
                state: current
              when: healthy_before.etcd is true and put_back.unread | select('search', '/etcd[.]yaml$') | list | length > 0
              timeout: 600

            - name: Wait until all members are healthy again
              etcd_health:
                deadline: 60
              when: healthy_before.etcd is true

            - name: Read the layout
              host_layout:
              register: this_host

            - name: Restart the control plane where it read older files
              static_pod:
                name: "{{ item }}"
                state: current
                reads: "{{ put_back.unread | select('search', '^' ~ directory | regex_escape ~ '/|[.](crt|key|pem|pub)$') | list }}"
              vars:
                directory: "{{ this_host.layout.kubernetes.config_dir.value }}"
              loop: [kube-apiserver, kube-controller-manager, kube-scheduler]
              when: healthy_before.api_server is not none
              ignore_errors: "{{ not healthy_before.api_server }}"
              timeout: 600

            - name: Restart the API proxy
              api_proxy:
                state: restarted
              when: put_back.unread | select('match', '/etc/(nginx|haproxy)/') | list | length > 0
              timeout: 600

            - name: Remove the restart mark
              file:
                path: /var/lib/rrecover/unread
                state: absent

      rescue:
        - name: Note what failed
          set_fact:
            undo_failure: "{{ ansible_failed_task.name }}: {{ ansible_failed_result.msg | default('') }}"

        - name: Put the newer files in place again
          kept_files:
            runs: "{{ run_id }}"
          register: put_back
          timeout: 600

        - name: Restart what reads them again
          block: *restart

        - name: Stop before the next host
          fail:
            msg: >-
              {{ inventory_hostname }} does not work with the old files, and has the newer ones again. Hosts before it have
              the old files, hosts after it were not changed. {{ undo_failure }}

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
  hosts: "{{ rr_undo.hosts | list }}"
  gather_facts: false
  become: true
  vars:
    healthy_before: "{{ rr_undo.hosts[inventory_hostname] }}"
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
