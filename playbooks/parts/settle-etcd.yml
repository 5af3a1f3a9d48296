- import_playbook: okd3/share-ca.yml

# Every member's settings list all members. etcd reads them only when it starts with an empty data
# directory, so nothing is restarted.
- name: Finalize etcd's configuration
  hosts: "{{ cluster.etcd.converge }}"
  gather_facts: false
  become: true
  vars:
    rr_phase: Set up etcd members
    promised: "{{ cluster.etcd.promised | map(attribute='host') | list }}"
  tasks:
    # Keep inventory order, or the installer's next run restarts etcd.
    - name: List all members in etcd's configuration
      etcd_config:
        shown_as: "{{ cluster.layout[inventory_hostname].members_file }}"
        set:
          ETCD_INITIAL_CLUSTER: >-
            {% for host in (groups.etcd | default([]) + promised) | unique if host in promised -%}
            {% for m in cluster.etcd.promised if m.host == host %}{{ m.name }}={{ m.peer_url }}{% endfor -%}
            {{ '' if loop.last else ',' }}{% endfor %}
          ETCD_INITIAL_CLUSTER_STATE: existing
          ETCD_INITIAL_CLUSTER_TOKEN: "{{ cluster.etcd.unwritten_token or omit }}"
      when: etcd_deployment_type | default('') != 'server'
      vars: {rr_detail: true}

    - name: Enable etcd at boot
      etcd_service:
        state: started
        unit: "{{ cluster.layout[inventory_hostname].unit }}"
        stacked: "{{ inventory_hostname in cluster.etcd.pods }}"
      register: service

    - name: Wait until all expected members are healthy
      etcd_health:
        members: "{{ cluster.etcd.promised | map(attribute='peer_url') | list }}"
        deadline: 120
      delegate_to: "{{ cluster.etcd.coordinator }}"
      when: service.changed
