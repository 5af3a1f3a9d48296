# Updates etcd to another patch release, or from 3.4 to 3.5, one member at a time.
#
#   rrecover play update-etcd -i inventory/mycluster -e etcd_programs=etcd-v3.5.26-linux-amd64
#
# Every member must be healthy before the next one is restarted.
#
# From 3.5.26 on, etcd removes stale members from its database when it starts; 3.6 would load them as members. Run
# `rrecover diagnose` afterwards, and before you update to 3.6 by other means.
- name: Update etcd
  hosts: etcd
  serial: 1
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars:
    programs: "{{ this_host.layout.binaries.etcd | dirname }}"
    release: "{{ etcd_programs | realpath }}"
    old: "{{ installed.stdout | regex_search('[0-9.]+') }}"
    new: "{{ given.stdout | regex_search('[0-9.]+') }}"
    units: >-
      {{ [etcd_unit | default('etcd')] + (['etcd-events'] if etcd_events_cluster_enabled | default(false) | bool else []) }}
  tasks:
    - name: Read the layout
      host_layout:
      register: this_host

    - name: Stop if etcd is in an image
      fail:
        msg: >-
          No systemd unit runs etcd's binary on this host. If a container does, update it with
          its installer, such as `kubeadm upgrade` or Kubespray's upgrade-cluster.yml, or change the image in its manifest.
          Nothing was changed.
      when: etcd_deployment_type | default('host') != 'host' or this_host.layout.in_container or not this_host.layout.settings

    - name: Wait until all members are healthy
      etcd_health:
        deadline: 60

    - name: Check the installed version
      command: "{{ programs }}/etcd --version"
      register: installed
      changed_when: false
      check_mode: false

    - name: Check the new version
      command: "{{ release }}/etcd --version"
      register: given
      changed_when: false
      check_mode: false
      delegate_to: localhost
      become: false

    - name: Stop if it is another minor version
      fail:
        msg: >-
          This playbook updates within a minor version, and from 3.4 to 3.5, not from {{ old }} to {{ new }}. Nothing was
          changed on {{ inventory_hostname }}.
      when: >-
        new is version(old, '<')
        or (new.split('.')[1] != old.split('.')[1] and [old.split('.')[1], new.split('.')[1]] != ['4', '5'])

    - name: Copy the binaries
      copy:
        src: "{{ release }}/{{ item }}"
        dest: "{{ programs }}/{{ item }}"
        mode: "0755"
        backup: true
      loop: [etcd, etcdctl, etcdutl]
      when: (release ~ '/' ~ item) is exists
      timeout: 600
      destructive: true
      undo: copy the old ones back, which are kept next to them, then restart etcd

    # Also after a run that was interrupted before it.
    - name: Check whether an old binary still runs
      shell: readlink "/proc/$(systemctl show --property MainPID --value {{ item }})/exe"
      register: runs
      changed_when: false
      loop: "{{ units }}"

    - name: Remove settings that would split the cluster
      etcd_service:
        state: restartable
        unit: "{{ item }}"
      loop: "{{ units }}"

    - name: Restart etcd
      service:
        name: "{{ item.item }}"
        state: restarted
      loop: "{{ runs.results }}"
      loop_control:
        label: "{{ item.item }}"
      when: item.stdout is search('deleted')
      timeout: 300

    - name: Wait until all members are healthy again
      etcd_health:
        deadline: 120
