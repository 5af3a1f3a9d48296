# Restores configuration files from a backup.
#
#   rrecover play restore-files -i inventory/mycluster -e backup=opened -e files=/etc/etcd.env --limit node1
#
# Replaced files are kept in `/var/lib/rrecover/RUN/replaced`. Hosts are done one at a time: services that use the
# files are restarted, and etcd must have quorum before the next host.
- name: Restore files
  hosts: all
  serial: 1
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars:
    archive: "{{ inventory_hostname }}.files.tar"
    manifest: "{{ backup }}/manifest.json"
    services: "{{ (restored.services | default([]) + restored.etcd_units | default([])) | unique | list }}"
  tasks:
    - name: Check that the backup has a manifest
      fail:
        msg: >-
          `{{ manifest }}` is missing, so the files can't be verified. Fetch the backup again. Nothing was changed.
      when: manifest is not exists

    - name: Restore files that differ
      restore_files:
        src: "{{ backup }}/{{ archive }}"
        sha256: >-
          {{ (lookup('file', manifest | realpath) | from_json).parts
          | selectattr('name', 'equalto', archive ~ '.zst.age') | map(attribute='sha256') | first }}
        only: "{{ files | default([]) }}"
        except: [/etc/resolv.conf]
      register: restored
      # The backup has not every host of the inventory.
      when: (backup ~ '/' ~ archive) is exists
      destructive: true
      undo: copy the files back from /var/lib/rrecover/<run>/replaced
      timeout: 600

    # The system's list of CAs is made from these.
    - name: Update the system's CA certificates
      shell: |
        for program in update-ca-trust update-ca-certificates; do
          if command -v "$program" >/dev/null; then exec "$program"; fi
        done
      when: restored.files | default([]) | select('search', '^/(etc/pki/ca-trust/source/anchors|usr/local/share/ca-certificates)/') | list | length > 0

    # Also what a run has put back that was cut off before this.
    - name: Reload systemd
      systemd:
        daemon_reload: true
      when: restored.changed or services | length > 0

    # What did not run is not started by this.
    - name: Restart the services that use them
      shell: "! systemctl is-active --quiet {{ item | quote }} || systemctl restart {{ item | quote }}"
      loop: "{{ services }}"

    - name: Wait until etcd has quorum
      etcd_health:
        state: quorum
        deadline: 120
      when: "'etcd' in services or restored.etcd_units | default([]) | length > 0"

    - name: Remove the restart mark
      file:
        path: /var/lib/rrecover/unread
        state: absent
