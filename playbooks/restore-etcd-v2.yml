# Restores the keys of etcd's v2 API from a backup. Keys that the backup doesn't have stay.
#
#   rrecover play restore-etcd-v2 -i inventory/mycluster -e backup=opened
#
# etcd keeps running. It needs `ETCD_ENABLE_V2: true`, which was the default before 3.4; 3.6 no longer has that API.
- name: Put back data of etcd's version 2
  hosts: etcd
  serial: 1
  gather_facts: false
  become: true
  ignore_unreachable: true
  vars:
    directory: "/var/lib/rrecover/{{ run_id }}/v2"
  tasks:
    - name: Stop if the backup has none
      fail:
        msg: "there is no `*.etcd-v2.tar` in `{{ backup }}`; nothing was changed"
      when: saved | length == 0
      vars: &saved
        saved: "{{ lookup('fileglob', (backup | realpath) ~ '/*.etcd-v2.tar', wantlist=true) }}"

    - name: Create a directory for it
      file:
        path: "{{ directory }}"
        state: directory
        mode: "0700"

    - name: Unpack it
      unarchive:
        src: "{{ saved | first }}"
        dest: "{{ directory }}"
      vars: *saved
      timeout: 600

    - name: Write its keys
      etcd_v2:
        from: "{{ directory }}/etcd"
      timeout: 1800
      destructive: true
      undo: none; keys that differ get the backup's value

    - name: Remove it again
      file:
        path: "{{ directory }}"
        state: absent
