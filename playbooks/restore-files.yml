# Restores configuration files from a backup.
#
#   rrecover play restore-files -i inventory/mycluster -e backup=opened -e files=/etc/etcd.env --limit node1
#
# Hosts are changed one at a time. What reads the files is restarted, and a host whose etcd member or API server then stops
# working gets its files back. A file that differs from what its host last ran has to be named in `files` or `rr_repair`.
- name: Check the backup
  hosts: all
  gather_facts: false
  tasks:
    - name: Check that the backup has a manifest
      fail:
        msg: >-
          `{{ backup }}/manifest.json` is missing, so the files can't be verified. Fetch the backup again. Nothing was changed.
      when: (backup ~ '/manifest.json') is not exists
      run_once: true

- import_playbook: parts/replace-files.yml
