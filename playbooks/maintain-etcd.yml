# Reclaims unused space in etcd's database, and makes a full etcd accept writes again.
#
#   rrecover play maintain-etcd -i inventory/mycluster
#
# Members with enough unused space are defragmented one at a time, the leader last, and only while all are healthy.
# When etcd has reached its quota, old revisions are compacted first: every key stays. The run names what fills the
# database. If etcd is still full, the quota is doubled, up to 8 GiB.
- name: Free up space in etcd's database
  # Where kubeadm runs etcd, inventories may have no group of its own for it.
  hosts: "{{ 'etcd' if groups.etcd | default([]) else 'kube_control_plane:kube-master' }}"
  gather_facts: false
  become: true
  tasks:
    # The first host may be the one that is down.
    - name: Find a member that answers
      etcd_health:
        state: quorum
        allow_full: true
        deadline: 10
      register: asked
      failed_when: false

    - name: Defragment its members where it pays
      etcd_space:
      delegate_to: >-
        {{ ansible_play_hosts | map('extract', hostvars) | selectattr('asked.revision', 'defined')
           | map(attribute='inventory_hostname') | first | default(inventory_hostname) }}
      register: space
      run_once: true
      timeout: 3600

    - name: Keep the quota or raise it
      add_host:
        name: "{{ item }}"
        groups: etcd_that_is_full{{ '_under_an_operator' if space.has_operator | default(false) else '' }}
      loop: "{{ ansible_play_hosts if space.raise_quota | default(0) > 0 else [] }}"
      changed_when: false

- import_playbook: parts/openshift4/quota.yml
- import_playbook: parts/rke1/quota.yml

- name: Raise etcd's quota
  hosts: etcd_that_is_full
  serial: 1
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Set the quota while etcd is stopped
      block:
        - name: Stop etcd
          etcd_service:
            state: stopped

        - name: Set the new quota
          etcd_config:
            set:
              ETCD_QUOTA_BACKEND_BYTES: "{{ space.raise_quota }}"
      always:
        - name: Start etcd
          etcd_service:
            state: started

    - name: Wait until all members answer
      etcd_health:
        allow_full: true
        deadline: 300

- name: Take writes again
  hosts: etcd_that_is_full
  gather_facts: false
  become: true
  tasks:
    - name: Clear the alarm
      etcd_space:
      run_once: true
      timeout: 3600

    - name: Read the layout
      host_layout:
      register: this_host

    - name: Find out whether kubeadm runs etcd
      stat:
        path: "{{ this_host.layout.kubernetes.manifest_dir.value }}/etcd.yaml"
      register: etcd_manifest

    # At a join or an upgrade, kubeadm writes etcd's manifest from its configuration.
    - name: Write the quota to kubeadm's configuration
      kubeadm_config:
        etcd_quota: "{{ space.raise_quota }}"
        file: "{{ this_host.layout.kubernetes.config_dir.value }}/kubeadm-config.yaml"
      when: etcd_manifest.stat.exists and 'kube_control_plane' in group_names
      throttle: 1
      register: quota_written
      until: quota_written is success
      retries: 12
      ignore_errors: true
