# Moves all clients to the endpoint in `rr_endpoint`.
- name: Let the API servers serve the endpoint
  hosts: "{{ cluster.kube.control_plane if cluster.kube.endpoint.former else [] }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars: &endpoint
    rr_phase: Change the endpoint
    endpoint: "{{ cluster.kube.endpoint.successor }}"
    own: "{{ cluster.kube.api_servers | selectattr('name', 'equalto', inventory_hostname) | map(attribute='address') | list }}"
  tasks:
    - name: Add its name to the certificate
      api_endpoint:
        state: certified
        name: "{{ endpoint }}"

- name: Point the clients at the endpoint
  hosts: "{{ cluster.kube.endpoint.clients if cluster.kube.endpoint.former else [] }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars: *endpoint
  tasks:
    - name: Check that the API answers there
      api_clients:
        server: "{{ endpoint }}"
      timeout: 200

    - name: Update kubeadm's configuration and cluster-info
      kubeadm_config:
        control_plane_endpoint: "{{ endpoint }}"
        cluster_info_server: "https://{{ endpoint }}"
        file: "{{ cluster.layout[inventory_hostname].kubernetes.config_dir.value }}/kubeadm-config.yaml"
      when: own | length > 0

    - name: Update the objects that name a former address
      kube_addresses:
        gone: "{{ cluster.kube.endpoint.former }}"
        successor: "{{ endpoint }}"
        # The former addresses still work, and the endpoint's name may not resolve in an application's pods.
        applications: false
      when: inventory_hostname == cluster.kube.coordinator
      timeout: 900

    # What a control plane asks its own API server stays there, and so depends on no other host.
    - name: Update the kubeconfigs
      api_clients:
        server: "{{ endpoint }}"
        gone: "{{ cluster.kube.endpoint.former | difference(own) }}"
        verify: false
