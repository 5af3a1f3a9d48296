# Moves all clients to the endpoint in `rr_endpoint`.
- name: Let the API servers serve the endpoint
  hosts: "{{ cluster.kube.control_plane if cluster.kube.endpoint.former else [] }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars: &endpoint
    rr_phase: Change the endpoint
    endpoint: "{{ cluster.kube.endpoint.successor }}"
  tasks:
    - name: Add its name to the certificate
      api_endpoint:
        state: certified
        name: "{{ endpoint }}"

- name: Try the endpoint on every node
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

- import_playbook: kubeconfigs.yml
  vars:
    rr_phase: Change the endpoint
    rr_clients: "{{ cluster.kube.endpoint.clients if cluster.kube.endpoint.former else [] }}"
    rr_gone: "{{ cluster.kube.endpoint.former }}"

- name: Give the cluster's configuration the endpoint
  hosts: "{{ cluster.kube.control_plane if cluster.kube.endpoint.former else [] }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars: *endpoint
  tasks:
    - name: Update the objects that name a former address
      kube_addresses:
        gone: "{{ cluster.kube.endpoint.former }}"
        successor: "{{ endpoint }}"
        # The former addresses still work, and the endpoint's name may not resolve in an application's pods.
        applications: false
      when: inventory_hostname == cluster.kube.coordinator
      timeout: 900

    # This comes last, because it tells the next run the former endpoint.
    - name: Update kubeadm's configuration and cluster-info
      kubeadm_config:
        control_plane_endpoint: "{{ endpoint }}"
        cluster_info_server: "https://{{ endpoint }}"
        file: "{{ cluster.layout[inventory_hostname].kubernetes.config_dir.value }}/kubeadm-config.yaml"
