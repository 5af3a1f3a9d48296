# Replaces files one host at a time: with those that the runs in `rr_undo` have kept, or else with those of `backup`.
#
# `rr_changed_hosts` says for each host whether its `etcd` member and its `api_server` are healthy now (null where it has
# none), which `pods` run, and whether it was `repaired`, so that its fault returns. If what worked does not come back, its
# host gets the newer files again and the run stops. Replaced files are kept in /var/lib/rrecover/<run>/replaced.
- name: Put files back
  hosts: "{{ rr_changed_hosts | default(groups.all) | list }}"
  serial: 1
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars:
    healthy_before: "{{ rr_changed_hosts[inventory_hostname] | default({'etcd': none, 'api_server': none, 'pods': [], 'repaired': false}) }}"
    archive: "{{ inventory_hostname }}.files.tar"
    put_back: "{{ again | default(undone if rr_undo is defined else restored) }}"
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
          register: undone
          when: rr_undo is defined
          destructive: true
          undo: rrecover undo
          timeout: 600

        - name: Restore files that differ
          restore_files:
            src: "{{ backup }}/{{ archive }}"
            sha256: >-
              {{ (lookup('file', (backup ~ '/manifest.json') | realpath) | from_json).parts
              | selectattr('name', 'equalto', archive ~ '.zst.age') | map(attribute='sha256') | first }}
            only: "{{ files | default([]) }}"
            except: [/etc/resolv.conf]
          register: restored
          # The backup has not every host of the inventory.
          when: rr_undo is undefined and (backup ~ '/' ~ archive) is exists
          destructive: true
          undo: rrecover undo
          timeout: 600

        - name: Restart what reads them
          when: put_back.unread is defined
          block: &restart
            - name: Reload systemd and the system's CA certificates
              shell: |
                systemctl daemon-reload || exit
                {% if put_back.unread | select('search', '/ca-(trust|certificates)/') | list %}
                if command -v update-ca-trust; then update-ca-trust; else update-ca-certificates; fi
                {% endif %}
              when: put_back.unread | select('search', '/(systemd|ca-trust|ca-certificates)/') | list | length > 0

            # An undo also starts a service that its run has broken. Without quorum, etcd never reports that it has
            # started.
            - name: Restart services
              shell: |
                unit={{ item | quote }}
                systemctl is-active --quiet "$unit" || {{ 'systemctl is-enabled --quiet "$unit" ||' if rr_undo is defined or again is defined else '' }} exit 0
                systemctl reset-failed "$unit"
                timeout {{ 60 if healthy_before.etcd is true else 600 }} systemctl restart {{ '--no-block' if healthy_before.etcd is false else '' }} "$unit"
              loop: "{{ (put_back.services + put_back.etcd_units) | unique | list }}"
              ignore_errors: "{{ healthy_before.repaired }}"
              timeout: 660

            - name: Wait until etcd has quorum
              etcd_health:
                state: quorum
                deadline: 120
              when: rr_changed_hosts is undefined and put_back.etcd_units | length > 0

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
              ignore_errors: "{{ not healthy_before.api_server or item not in healthy_before.pods }}"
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
          register: again
          timeout: 600

        - name: Restart what reads them again
          block: *restart

        - name: Stop before the next host
          fail:
            msg: >-
              {{ inventory_hostname }} does not work with the old files, and has the newer ones again. Hosts before it have
              the old files, hosts after it were not changed. {{ undo_failure }}

