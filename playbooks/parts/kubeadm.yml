# kubeadm's configuration is what the next host joins with, so it must name the current members and endpoints.
- name: Update kubeadm's configuration
  hosts: "{{ cluster.kube.control_plane }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars:
    rr_phase: Update the control planes
    config: "{{ cluster.layout[inventory_hostname].kubernetes.config_dir.value }}"
    successor: >-
      {{ (cluster.kube.api_servers | selectattr('name', 'equalto', cluster.kube.coordinator) | first).address }}
    left: "{{ cluster.kube.remove | selectattr('control_plane') | map(attribute='node') | list }}"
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

    - name: Update members and endpoints
      kubeadm_config:
        etcd_endpoints: "{{ cluster.etcd.promised | map(attribute='client_url') | list }}"
        etcd_overrides: "{{ cluster.kube.etcd_overrides | default(omit, true) }}"
        forget_nodes: "{{ left + cluster.kube.forget }}"
        cluster_info_server: >-
          {{ 'https://' ~ successor
             if cluster.kube.gone | map('regex_replace', '^', '//') | select('in', cluster_info.stdout) | list
             else omit }}
        control_plane_endpoint: >-
          {{ successor
             if cluster.kube.gone | map('regex_replace', '^', 'controlPlaneEndpoint: ')
                                  | select('in', settings.stdout) | list
             else omit }}
        file: "{{ config }}/kubeadm-config.yaml"

    # Such as kube-proxy and Cilium, which cannot use the Service `kubernetes`: they implement it.
    - name: Update the objects that name an API server that is gone
      kube_addresses:
        gone: "{{ lost }}"
        successor: "{{ successor }}"
      vars:
        lost: "{{ cluster.kube.gone | difference(cluster.kube.api_servers | map(attribute='address') | list) }}"
      when: inventory_hostname == cluster.kube.coordinator and lost | length > 0
      register: replaced
      until: replaced is success
      retries: 5
      timeout: 900

# Kubespray lets every admin.conf lead to the first control plane. Where that one is gone, `kubectl` on the others
# would find no API server.
- name: Update kubeconfigs
  hosts: "{{ cluster.kube.control_plane }}"
  gather_facts: false
  become: true
  vars:
    rr_phase: Update the control planes
    stay: "{{ cluster.kube.api_servers | map(attribute='address') | list }}"
    gone: "{{ cluster.kube.gone | difference(stay) | map('regex_escape') | join('|') }}"
    own: "{{ (cluster.kube.api_servers | selectattr('name', 'equalto', inventory_hostname) | first).address }}"
  tasks:
    - name: Find those that lead to an API server that is gone
      find:
        paths: ["{{ cluster.layout[inventory_hostname].kubernetes.config_dir.value }}", /root/.kube]
        patterns: ["*.conf", config]
        contains: ' *server: "?https://({{ gone }})/?"? *$'
      register: astray
      when: gone | length > 0

    # In one script: after a run that died in between, nothing would tell who still has the old address.
    - name: Let them lead to the API server of this host, and restart who reads them
      shell: |
        sed -E -i 's#https://({{ gone }})(/?"? *)$#https://{{ own }}\2#' {{ item.path | quote }} || exit 1
        case {{ item.path | quote }} in
        */kubelet.conf) systemctl restart kubelet ;;
        */controller-manager.conf) pkill -x kube-controller || : ;;
        */scheduler.conf) pkill -x kube-scheduler || : ;;
        esac
      loop: "{{ astray.files | default([]) }}"
      loop_control:
        label: "{{ item.path }}"

    - name: Wait until the controller manager and scheduler run with them
      static_pod:
        name: "kube-{{ item }}"
        state: current
      loop: [controller-manager, scheduler]
      when: astray.files | default([]) | selectattr('path', 'search', item ~ '.conf$') | list | length > 0
