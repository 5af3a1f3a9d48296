# With an external CA, stops the run until the certificates of the new control planes are signed. This needs the API.
- name: Check the signed certificates
  hosts: "{{ cluster.kube.joining | selectattr('control_plane') | rejectattr('joined') | map(attribute='host') | list if cluster.kube.cluster_uid else [] }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars:
    me: "{{ cluster.kube.joining | selectattr('host', 'equalto', inventory_hostname) | first }}"
    coordinator: "{{ cluster.kube.api_servers | selectattr('name', 'equalto', cluster.kube.coordinator) | first }}"
  tasks:
    - name: Write signing requests, and read their certificates
      kubeadm:
        state: signed
        node: "{{ me.node }}"
        address: "{{ me.node_ips | join(',') or me.address or omit }}"
        control_plane: true
        api_host: "{{ coordinator.name }}"
        api_server: "{{ coordinator.address }}"
        signing_dir: "{{ kube_signing_dir }}"
      when: kube_signing_dir is defined
