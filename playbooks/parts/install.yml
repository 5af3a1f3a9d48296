# Everything a node needs is copied from an existing one: nothing is downloaded.
- name: Install node components
  hosts: "{{ cluster.kube.joining | rejectattr('joined') | map(attribute='host') | list }}"
  gather_facts: false
  become: true
  vars:
    rr_phase: Join the nodes
    me: "{{ cluster.kube.joining | selectattr('host', 'equalto', inventory_hostname) | first }}"
  tasks:
    - name: Copy binaries, units and configuration from an existing node
      kube_install:
        from: "{{ me.from }}"
        node: "{{ me.node }}"
        address: "{{ me.node_ips | join(',') or me.address or omit }}"
        proxy: "{{ not me.control_plane }}"
      register: installed
      timeout: 1800
      vars: {rr_detail: true}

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

    - name: Start the container runtime
      service:
        name: "{{ item }}"
        state: "{{ 'restarted' if installed.changed else 'started' }}"
        enabled: true
      loop: "{{ installed.services }}"
      vars: {rr_detail: true}

    # Workload images only with -e node_images=all; otherwise the kubelet pulls them from their registry.
    - name: Copy the images that every node needs
      container_images:
        from: "{{ me.from }}"
        node: "{{ me.from_node }}"
        api_host: "{{ cluster.kube.coordinator }}"
        images: "{{ node_images | default('needed') }}"
      timeout: 1800
