# Joins hosts to the cluster. They need no internet access: what their package sources lack is copied from an existing
# node of the same architecture, through this machine.

# A reinstalled host is not the node that the cluster still knows by that name.
- name: Delete nodes that are gone or were reinstalled
  hosts: "{{ [cluster.kube.coordinator] if cluster.kube.forget else [] }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars:
    rr_about: kube.forget
    rr_phase: Join the nodes
  tasks:
    - name: Delete the node
      kube_node:
        name: "{{ item }}"
        state: absent
        retries: "{{ delete_node_retries | default(10) }}"
        delay: "{{ delete_node_delay_seconds | default(3) }}"
      loop: "{{ cluster.kube.forget }}"
      destructive: true
      undo: "none needed: the node is created again when its host joins"

- import_playbook: openshift4/nodes.yml

- name: Clean up after an interrupted join
  hosts: "{{ cluster.kube.joining | selectattr('leftovers') | map(attribute='host') | list }}"
  gather_facts: false
  become: true
  vars:
    rr_phase: Join the nodes
    me: "{{ cluster.kube.joining | selectattr('host', 'equalto', inventory_hostname) | first }}"
  tasks:
    # It has no certificate from the cluster, so it never was a node.
    - name: Reset the host
      kube_reset:
        node: "{{ me.node }}"
      timeout: 600

# To use your own playbook instead: -e node_bootstrap=PLAYBOOK. It runs on these hosts only, and must leave a
# kubelet, kubeadm and a running container runtime.
- import_playbook: install.yml
  vars:
    is_node: true
    copied_images: "{{ node_images | default('needed') }}"
  instead: node_bootstrap
  within: "{{ cluster.kube.joining | rejectattr('joined') | map(attribute='host') | list }}"

- import_playbook: api-endpoint.yml

# With Kubespray's `kubelet_systemd_hardening`, a kubelet accepts connections only from the addresses in its unit.
- name: Let the kubelets accept the new control planes
  hosts: >-
    {{ cluster.kube.control_plane + cluster.kube.proxies + cluster.kube.joining | map(attribute='host') | list
       if cluster.kube.joining | selectattr('control_plane') | list else [] }}
  gather_facts: false
  become: true
  vars:
    rr_about: kube.joining
    rr_phase: Join the nodes
  tasks:
    - name: Add their addresses to IPAddressAllow
      shell: |
        unit=/etc/systemd/system/kubelet.service
        grep -qs '^IPAddressAllow=' $unit || exit 0
        for address in {{ cluster.kube.joining | selectattr('control_plane') | map(attribute='address') | select | map('quote') | join(' ') }}; do
          grep '^IPAddressAllow=' $unit | grep -qwF "$address" || { sed -i "/^IPAddressAllow=/s/\$/ $address/" $unit && echo "$address"; }
        done
        systemctl daemon-reload
      register: newly_allowed
      changed_when: newly_allowed.stdout != ''

# Where kubeadm adds an etcd member with each control plane, they join one at a time.
- name: Join the cluster
  hosts: "{{ cluster.kube.joining | map(attribute='host') | list }}"
  serial: "{{ 1 if cluster.kube.joining | selectattr('host', 'in', cluster.etcd.stacked_hosts) | list else '100%' }}"
  gather_facts: false
  become: true
  vars: &joining
    rr_phase: Join the nodes
    me: "{{ cluster.kube.joining | selectattr('host', 'equalto', inventory_hostname) | first }}"
    coordinator: "{{ cluster.kube.api_servers | selectattr('name', 'equalto', cluster.kube.coordinator) | first }}"
    layout: "{{ cluster.layout[coordinator.name].kubernetes }}"
    default_address: "{{ (ansible_default_ipv4 | default({})).address | default('') }}"
    address: "{{ me.node_ips | join(',') or me.address or default_address }}"
    proxy_port: "{{ loadbalancer_apiserver_port | default(layout.api_port.value | int) }}"
    # kubeadm adds an etcd member along with the control plane, and has it listen at the same address.
    adds_member: "{{ inventory_hostname in cluster.etcd.stacked_hosts and not me.joined }}"
    host_in_url: "{{ address.split(',') | first }}"
    peer_url: "https://{{ '[' ~ host_in_url ~ ']' if ':' in host_in_url else host_in_url }}:2380"
    # What became of the member when the join failed; a worker has none.
    taken: "{{ {'changed': false, 'withdrawn': true} | combine(back | default({})) }}"
    labels: "{{ node_labels | default({}) }}"
    taints: "{{ node_taints | default([]) }}"
  tasks:
    - name: Create rrecover's directory
      file:
        path: /var/lib/rrecover
        state: directory
        mode: "0700"
      vars: {rr_detail: true}

    - name: Find its default address
      setup:
        gather_subset: [network]
      when: adds_member and not address

    - name: Copy the CA keys that its predecessor had
      ca_key:
        from: "{{ item }}"
      loop: "{{ me.ca_keys }}"
      loop_control:
        label: "{{ item.key }}"

    - name: Copy the files that control planes share
      kubeadm:
        state: supplied
        node: "{{ me.node }}"
        address: "{{ address or omit }}"
        control_plane: true
        api_host: "{{ coordinator.name }}"
        api_server: "{{ coordinator.address }}"
        signing_dir: "{{ kube_signing_dir | default(omit) }}"
        signers: "{{ cluster.kube.signers or omit }}"
      when: adds_member
      vars: {rr_detail: true}

    # An unreachable member still counts towards quorum, so this is checked before it is added.
    - name: Check that members and this host reach each other
      etcd_address:
        peer_url: "{{ peer_url }}"
        coordinator: "{{ cluster.etcd.coordinator }}"
        members: "{{ cluster.etcd.promised }}"
        stacked: true
      when: adds_member

    # A host that has joined looks like a node, but the steps below may still be missing.
    - name: Mark the host as joining
      copy:
        content: "{{ run_id }}\n"
        dest: /var/lib/rrecover/joining
        mode: "0600"
      vars: {rr_detail: true}

    # So a later run knows that it is healthy, even if the inventory still lists it as broken.
    - name: Record that this run adds its etcd member
      copy:
        content: "{{ run_id }}\n"
        dest: /var/lib/rrecover/joined
        mode: "0600"
      when: inventory_hostname in cluster.etcd.stacked_hosts
      vars: {rr_detail: true}

    - name: Join
      block:
        - name: Run kubeadm join
          kubeadm:
            state: joined
            node: "{{ me.node }}"
            address: "{{ address or omit }}"
            control_plane: "{{ me.control_plane }}"
            worker: "{{ me.worker }}"
            api_host: "{{ coordinator.name }}"
            api_server: "{{ coordinator.address }}"
            like: "{{ me.from or omit }}"
            proxy_port: "{{ omit if me.control_plane else proxy_port }}"
            signing_dir: "{{ kube_signing_dir | default(omit) }}"
            signers: "{{ cluster.kube.signers or omit }}"
          timeout: 900

      # A member that doesn't come up only weakens the cluster. Without it the host is reset, and joins anew.
      rescue:
        - name: Take its etcd member back
          when: adds_member
          block:
            - name: Remove it from the member list again
              etcd_member:
                state: withdrawn
                name: "{{ me.node }}"
                peer_url: "{{ peer_url }}"
              delegate_to: "{{ cluster.etcd.coordinator }}"
              register: back
              destructive: true
              undo: none; the next run adds it again

            - name: Revert what kubeadm did on its host
              when: back.changed
              block:
                - name: Stop etcd
                  etcd_service:
                    state: stopped
                    stacked: true
                  destructive: true
                  undo: none; the next run starts it again

                - name: Move its incomplete data aside
                  etcd_restore:
                    state: aside
                    data_dir: "{{ cluster.layout[inventory_hostname].data_dir }}"
                  destructive: true
                  undo: none; the next run copies the data from the other members again

                - name: Reset the host
                  kube_reset:
                    node: "{{ me.node }}"
                  timeout: 600

                - name: Delete the node
                  kube_node:
                    name: "{{ me.node }}"
                    state: absent
                  delegate_to: "{{ coordinator.name }}"
                  destructive: true
                  undo: none; the node is created again when its host joins

                - name: Remove the records
                  file:
                    path: "/var/lib/rrecover/{{ item }}"
                    state: absent
                  loop: [joining, joined]

        - name: Report why it did not join
          fail:
            msg: >-
              {{ inventory_hostname }} did not join: {{ ansible_failed_result.msg }}.
              {{ 'Its etcd member was removed again, and the other members are not affected. ' if taken.changed }}
              {{- 'Fix that, then run the same command again'
                  if taken.withdrawn else 'Its etcd member was not removed: ' ~ taken.msg }}

    # kubeadm writes its own. Without the others, such as kube-vip, an address dies with the last old control plane.
    - name: Add the other static pods of control planes
      peer_pods:
        from: "{{ me.from if me.from in cluster.kube.endpoint.leaving else coordinator.name }}"
        node: "{{ me.node }}"
        address: "{{ address or omit }}"
      when: me.control_plane

    # Before it is ready, or any workload could be scheduled there. The kubelet registers the node shortly.
    - name: Set labels and taints
      kube_node:
        name: "{{ me.node }}"
        state: present
        labels: "{{ labels }}"
        taints: "{{ taints }}"
      when: (labels | length > 0 or taints | length > 0) and not ansible_check_mode
      retries: 30
      delay: 2
      delegate_to: "{{ coordinator.name }}"

    - name: Finish
      when: not adds_member
      block: &finish
        - name: Set it up like its peer
          when: me.from is not none and node_bootstrap is not defined
          block:
            - name: Copy what the peer has for the cluster beyond its packages
              kube_install:
                from: "{{ me.from }}"
                node: "{{ me.node }}"
                address: "{{ address or omit }}"
                proxy: "{{ not me.control_plane }}"
                extras: true
              register: extras
              timeout: 600
              vars: {rr_detail: true}

            # The node works without them.
            - name: Make the same sysctl settings permanent
              sysctl:
                name: "{{ item.key }}"
                value: "{{ item.value }}"
                sysctl_file: /etc/sysctl.d/95-kubernetes.conf
                ignoreerrors: true
              loop: "{{ extras.sysctls | dict2items }}"
              loop_control:
                label: "{{ item.key }}"
              ignore_errors: true
              vars: {rr_detail: true}

            - name: Update the trust store
              shell: update-ca-certificates || update-ca-trust extract
              when: extras.files | select('search', '/ca-(certificates|trust)/') | list | length > 0
              ignore_errors: true

            - name: Start the timers that renew certificates
              systemd:
                name: "{{ item }}"
                state: started
                enabled: true
                daemon_reload: true
              loop: "{{ extras.timers }}"
              when: not ansible_check_mode
              vars: {rr_detail: true}

            - name: Name what was not copied
              debug:
                msg: "{{ me.from }} also has these, which were not copied: {{ extras.left_out | join(', ') }}"
              when: extras.left_out | length > 0

            - name: Copy the CNI configuration that no pod writes
              cni_config:
                from: "{{ me.from }}"
                from_node: "{{ me.from_node }}"
                node: "{{ me.node }}"
                api_host: "{{ coordinator.name }}"
              register: network
              when: not ansible_check_mode
              timeout: 300

            - name: Name what to check in it
              debug:
                msg: "{{ inventory_hostname }}: {{ network.notes | join('; ') }}"
              when: network.notes | default([]) | length > 0

        - name: Give root a kubeconfig
          shell: >-
            [ -e /root/.kube/config ] || { (umask 077 && mkdir -p /root/.kube) &&
            install -v -m 0600 {{ layout.config_dir.value }}/admin.conf /root/.kube/config &&
            { restorecon -R /root/.kube 2>/dev/null || :; }; }
          register: installed_kubeconfig
          changed_when: installed_kubeconfig.stdout != ''
          when: me.control_plane
          vars: {rr_detail: true}

        - name: Wait until the node is ready
          kube_node:
            name: "{{ me.node }}"
            state: ready
            deadline: 300
          delegate_to: "{{ coordinator.name }}"
          timeout: 400

        - name: Let it hold the virtual address
          api_endpoint:
            state: started
            like: "{{ me.from or coordinator.name }}"
            hosts: "{{ cluster.kube.control_plane | union(cluster.kube.endpoint.holders) }}"
          register: holder
          when: me.control_plane
          timeout: 300

        - name: Name what is wrong with that address
          debug:
            msg: "{{ holder.notes | join('; ') }}"
          when: holder.notes | default([]) | length > 0

        - name: Point its API proxy to all API servers
          api_proxy:
            servers: "{{ cluster.kube.api_servers }}"
          when: not me.control_plane
          register: api_proxy

        # Workers of Kubespray ask a proxy of their own, which comes from another worker. Here none is left.
        - name: Give it an API proxy
          when: >-
            not me.control_plane and not api_proxy.found | default(true)
            and loadbalancer_apiserver_localhost | default(loadbalancer_apiserver is not defined) | bool
          vars:
            type: "{{ loadbalancer_apiserver_type | default('nginx') }}"
            images:
              nginx: "{{ nginx_image_repo | default('docker.io/library/nginx') }}:{{ nginx_image_tag | default('1.28-alpine') }}"
              haproxy: "{{ haproxy_image_repo | default('docker.io/library/haproxy') }}:{{ haproxy_image_tag | default('3.2-alpine') }}"
          block:
            # It is there where control planes carry workloads, too; else the kubelet pulls it.
            - name: Copy its image, if a control plane has it
              container_images:
                from: "{{ coordinator.name }}"
                images: ["{{ images[type] }}"]
              timeout: 600

            # Without one its kubelet depends on a single API server, and works.
            - name: Write an API proxy and wait until it runs
              api_proxy:
                servers: "{{ cluster.kube.api_servers }}"
                type: "{{ type }}"
                like: "{{ coordinator.name }}"
                declared: "{{ loadbalancer_apiserver_localhost is defined }}"
                image: "{{ images[type] }}"
                port: "{{ proxy_port }}"
                healthcheck_port: "{{ loadbalancer_apiserver_healthcheck_port | default(8081) }}"
              timeout: 400
              ignore_errors: true
              register: written

        # The proxy may be there since a run that was cut off. With a node to copy from, the join above sees to that.
        - name: Let its kubelet ask the proxy
          kubeadm:
            state: joined
            node: "{{ me.node }}"
            address: "{{ address or omit }}"
            api_host: "{{ coordinator.name }}"
            api_server: "{{ coordinator.address }}"
            like: "{{ coordinator.name }}"
            proxy_port: "{{ proxy_port }}"
          when: not me.control_plane and (written | default({}) is changed or (not me.from and api_proxy.found | default(false)))

        # This finds what no task above knows about. A worker is not compared with a control plane.
        - name: Compare it with its peer
          node_compare:
            from: "{{ me.from }}"
          register: compared
          when:
            - me.from is not none and not ansible_check_mode
            - me.control_plane or me.from not in cluster.kube.api_servers | map(attribute='name') | list
          ignore_errors: true

        - name: Show how it differs
          debug:
            msg: "{{ inventory_hostname }} differs from {{ me.from }} in {{ compared.differences | join('; ') }}"
          when: compared.differences | default([]) | length > 0

        - name: Remove the mark
          file:
            path: /var/lib/rrecover/joining
            state: absent
          vars: {rr_detail: true}

# The next member does not wait for this. If that one fails to join, the next run finishes these above.
- name: Finish the control planes that have joined one at a time
  hosts: >-
    {{ cluster.kube.joining | selectattr('host', 'in', cluster.etcd.stacked_hosts) | rejectattr('joined')
       | map(attribute='host') | list }}
  gather_facts: false
  become: true
  vars: *joining
  tasks: *finish
