# Masters of OpenShift 3.10 and later have their kubelet run etcd.
- name: Prepare the static pods of new etcd members
  hosts: >-
    {{ cluster.etcd.joining | map(attribute='host') | reject('in', cluster.etcd.pods) | list
       if (cluster.etcd.places[cluster.etcd.programs_from] | default({})).manifest_dir | default('', true) else [] }}
  gather_facts: false
  become: true
  vars:
    rr_phase: Set up etcd members
    me: "{{ cluster.etcd.joining | selectattr('host', 'equalto', inventory_hostname) | first }}"
    pods: "{{ cluster.etcd.places[cluster.etcd.programs_from].manifest_dir }}"
  tasks:
    - name: Check whether it has a kubelet
      stat:
        path: "{{ pods }}"
      register: kubelet

    - name: Record why it cannot join
      set_fact:
        unprepared: "there is no {{ pods }}: let openshift-ansible make it a master first"
      when: not kubelet.stat.exists

    - name: Prepare its manifest
      when: kubelet.stat.exists
      block:
        - name: Create the directory of stopped pods
          file:
            path: "{{ pods }}-stopped"
            state: directory
            mode: "0700"

        - name: Copy the manifest of an existing member
          peer_copy:
            from: "{{ cluster.etcd.programs_from }}"
            src: "{{ item }}/etcd.yaml"
            path: "{{ pods }}-stopped/etcd.yaml"
            optional: true
          loop: ["{{ pods }}", "{{ pods }}-stopped"]

        - name: Let its probe ask this member
          replace:
            path: "{{ pods }}-stopped/etcd.yaml"
            regexp: 'https://[^:/\s]+:2379'
            replace: "{{ me.client_url }}"
          when: not ansible_check_mode | default(false)
