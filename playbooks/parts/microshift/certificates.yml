# MicroShift makes a new name and new certificates where it finds none, and nobody would know the cluster again. A
# backup of ours has them beside the snapshot.
- name: Restore MicroShift's certificates
  hosts: "{{ [cluster.etcd.restore.host] if cluster.etcd.restore and cluster.distribution == 'microshift' else [] }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars:
    rr_phase: Restore etcd
    snapshot: "{{ (cluster.etcd.restore.snapshot or {}).path | default('') }}"
    files: "{{ snapshot | regex_replace('\\.etcd\\.db$', '.files.tar') }}"
  tasks:
    - name: Restore what the backup has of /var/lib/microshift
      restore_files:
        src: "{{ files }}"
        only: [/var/lib/microshift]
      when: files != snapshot and files is exists
      destructive: true
      undo: copy the files back from /var/lib/rrecover/<run>/replaced
      timeout: 600
