# Points everything that uses an API server that is gone, or is about to go, at one that stays.

# Workers come first: if one cannot reach the successor, nothing else has changed yet.
- import_playbook: kubeconfigs.yml
  vars:
    rr_phase: Update the clients of the API
    rr_clients: "{{ [] if cluster.kube.endpoint.former else cluster.kube.endpoint.clients }}"
    rr_gone: "{{ cluster.kube.gone | difference(cluster.kube.api_servers | map(attribute='address') | list) }}"

- name: Update the clients of API servers that are gone
  hosts: "{{ cluster.kube.control_plane if cluster.kube.gone else [] }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars:
    rr_phase: Update the control planes
    lost: "{{ cluster.kube.gone | difference(cluster.kube.api_servers | map(attribute='address') | list) }}"
    successor: >-
      {{ (cluster.kube.api_servers | selectattr('name', 'equalto', cluster.kube.coordinator) | first).address }}
    own: "{{ (cluster.kube.api_servers | selectattr('name', 'equalto', inventory_hostname) | first).address }}"
  tasks:
    - name: Read cluster-info
      kubectl: get configmap cluster-info -n kube-public --ignore-not-found -o yaml --request-timeout 10s
      register: cluster_info
      until: cluster_info is success
      retries: 5
      changed_when: false
      check_mode: false

    - name: Read kubeadm-config
      kubectl: get configmap kubeadm-config -n kube-system -o yaml --request-timeout 10s
      register: settings
      until: settings is success
      retries: 5
      changed_when: false
      check_mode: false

    - name: Update the endpoints
      kubeadm_config:
        forget_nodes: []
        cluster_info_server: >-
          {{ 'https://' ~ successor
             if cluster.kube.gone | map('regex_replace', '^', '//') | select('in', cluster_info.stdout) | list
             else omit }}
        control_plane_endpoint: >-
          {{ successor
             if cluster.kube.gone | map('regex_replace', '^', 'controlPlaneEndpoint: ')
                                  | select('in', settings.stdout) | list
             else omit }}
        file: "{{ cluster.layout[inventory_hostname].kubernetes.config_dir.value }}/kubeadm-config.yaml"

    # Such as kube-proxy and Cilium, which cannot use the Service `kubernetes`: they implement it.
    - name: Update the objects that name an API server that is gone
      kube_addresses:
        gone: "{{ lost }}"
        successor: "{{ successor }}"
      when: inventory_hostname == cluster.kube.coordinator and lost | length > 0
      register: replaced
      until: replaced is success
      retries: 5
      timeout: 900

    # Kubespray lets every admin.conf lead to the first control plane.
    - name: Point the kubeconfigs at this host's API server
      api_clients:
        gone: "{{ lost }}"
        server: "{{ own }}"
        verify: false
      register: repointed
      when: lost | length > 0

    - name: Wait until the controller manager and scheduler run with them
      static_pod:
        name: "kube-{{ item }}"
        state: current
      loop: [controller-manager, scheduler]
      when: repointed.files | default([]) | select('search', item ~ '.conf$') | list | length > 0
