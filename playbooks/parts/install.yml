# A node gets the packages of an existing one from its own sources, if they have them. All else is copied. Without
# `is_node`, the hosts are those whose kubelet only runs etcd's pod. `copied_images` says which images they get.
- name: Install node components
  hosts: >-
    {{ (cluster.kube.joining if is_node else cluster.etcd.standalone) | rejectattr('joined')
       | map(attribute='host') | list }}
  gather_facts: false
  become: true
  vars:
    rr_phase: Join the nodes
    me: "{{ (cluster.kube.joining if is_node else cluster.etcd.standalone) | selectattr('host', 'equalto', inventory_hostname) | first }}"
  tasks:
    - name: Install the packages, binaries and configuration of an existing node
      kube_install:
        from: "{{ me.from }}"
        node: "{{ me.node }}"
        address: "{{ me.node_ips | join(',') or me.address or omit }}"
        proxy: "{{ is_node and not me.control_plane }}"
        endpoint: "{{ is_node }}"
      register: installed
      timeout: 1800
      vars: {rr_detail: true}

    - name: Name what is not as on its peer
      debug:
        msg: "{{ inventory_hostname }}: {{ installed.notes | join('; ') }}"
      when: installed.notes | length > 0

    - name: Load the same kernel modules
      modprobe:
        name: "{{ item }}"
        persistent: present
      loop: "{{ installed.kernel_modules }}"
      vars: {rr_detail: true}

    - name: Apply the same sysctl settings
      sysctl:
        name: "{{ item.key }}"
        value: "{{ item.value }}"
        sysctl_file: /etc/sysctl.d/95-kubernetes.conf
      loop: "{{ installed.sysctls | dict2items }}"
      loop_control:
        label: "{{ item.key }}"
      vars: {rr_detail: true}

    # Also for units that a run has copied that was cut off.
    - name: Reload systemd
      systemd:
        daemon_reload: true

    - name: Enable the container runtime's sockets
      systemd:
        name: "{{ item }}"
        enabled: true
      loop: "{{ installed.sockets }}"
      when: not ansible_check_mode
      vars: {rr_detail: true}

    # A package starts it with the default configuration, perhaps in a run that was cut off. But etcd may run in Docker.
    - name: Start the container runtime
      service:
        name: "{{ item }}"
        state: "{{ 'started' if runs_etcd and not installed.changed else 'restarted' }}"
        enabled: true
      loop: "{{ installed.services }}"
      vars:
        rr_detail: true
        runs_etcd: "{{ cluster.etcd.image or (cluster.layout[inventory_hostname] | default({})).in_container | default(false) }}"

    # The host may reach the API only through it. keepalived starts once the host has an API server.
    - name: Start the load balancer
      api_endpoint:
        state: started
        units: "{{ installed.balancers }}"
        holder: false
        hosts: ["{{ cluster.kube.coordinator }}"]
      when: installed.balancers | length > 0
      # A control plane joins first, and then fails for this.
      ignore_errors: "{{ me.control_plane }}"
      timeout: 300

    # Workload images only with -e node_images=all; otherwise the kubelet pulls them from their registry.
    - name: Copy the images that every node needs
      container_images:
        from: "{{ me.from }}"
        node: "{{ me.from_node if is_node else me.node }}"
        api_host: "{{ cluster.kube.coordinator if is_node else omit }}"
        images: "{{ copied_images }}"
      timeout: 1800
