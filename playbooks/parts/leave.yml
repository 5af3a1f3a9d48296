# Removes nodes: drained first, then removed from etcd and every configuration, then reset and deleted.

# 1. A way back: the snapshot stays on the host, in /var/lib/rrecover/<run>, with a copy on this machine.
- name: Back up etcd first
  hosts: "{{ [cluster.etcd.coordinator] if cluster.etcd.dead and not cluster.etcd.embedded else [] }}"
  gather_facts: false
  become: true
  vars:
    rr_phase: Back up etcd
  tasks:
    - name: Save a snapshot
      etcd_snapshot:
        source: live
        data_dir: "{{ cluster.layout[inventory_hostname].data_dir }}"
      timeout: 1800

- import_playbook: okd3/load-balancers.yml

# 2. Clients and workloads move away before anything is removed. Uncordon the node to undo this.
- import_playbook: api-clients.yml

- name: Drain the nodes
  hosts: "{{ [cluster.kube.coordinator] if cluster.kube.coordinator else [] }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars:
    rr_about: kube.remove
    ungraceful: "{{ allow_ungraceful_removal | default(false) | bool }}"
    leaving: "{{ cluster.kube.remove | selectattr('registered') | list }}"
  tasks:
    - name: Cordon
      kube_node:
        name: "{{ item.node }}"
        state: cordoned
      loop: "{{ leaving }}"
      loop_control:
        label: "{{ item.node }}"

    - name: Drain
      kube_node:
        name: "{{ item.node }}"
        state: drained
        grace_period: "{{ drain_grace_period | default(omit) }}"
        timeout: "{{ drain_timeout | default('360s') }}"
        retries: "{{ drain_retries | default(3) }}"
        delay: "{{ drain_retry_delay_seconds | default(10) }}"
      loop: "{{ leaving | selectattr('online') | list }}"
      loop_control:
        label: "{{ item.node }}"
      timeout: 3600
      ignore_errors: "{{ ungraceful }}"
      destructive: true
      undo: kubectl uncordon <node>

    - name: Wait until its volumes are detached
      kube_node:
        name: "{{ item.node }}"
        state: detached
      loop: "{{ leaving | selectattr('online') | list }}"
      loop_control:
        label: "{{ item.node }}"
      timeout: 1800
      when: not ungraceful

# 3. No proxy may use an API server that is about to be removed.
- import_playbook: api-proxies.yml

- name: Hand over the virtual address
  hosts: "{{ cluster.kube.endpoint.leaving }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Hand it over
      block:
        - name: Stop keepalived, kube-vip and the load balancer
          api_endpoint:
            state: stopped
          timeout: 400
          destructive: true
          undo: systemctl enable --now <unit>, or put the manifest back from /var/lib/rrecover/<run>/endpoint

        - name: Check that the API still answers at the virtual address
          api_clients:
            server: "{{ cluster.kube.endpoint.shared }}"
          delegate_to: "{{ cluster.kube.endpoint.witness | default(omit, true) }}"
          when: cluster.kube.endpoint.witness is not none
          timeout: 200

      rescue:
        - name: Start them again
          api_endpoint:
            state: started
          timeout: 300

        - name: Report why the host stays
          fail:
            msg: >-
              {{ inventory_hostname }} was not removed, and serves the endpoint again: {{ ansible_failed_result.msg }}.
              Its node is cordoned. Check keepalived, the load balancer and the firewall on the other control planes, then
              run the same command again

# 4. etcd goes on with those that stay.
- import_playbook: remove-members.yml
- import_playbook: k3s/members.yml
- import_playbook: k0s/members.yml

- name: Stop etcd on the removed hosts
  hosts: "{{ cluster.etcd.retire }}"
  gather_facts: false
  become: true
  vars:
    rr_phase: Remove etcd members
    place: "{{ cluster.etcd.places[inventory_hostname] | default({}) }}"
  tasks:
    - name: Stop and disable etcd
      etcd_service:
        state: stopped
        unit: "{{ cluster.layout[inventory_hostname].unit }}"
        stacked: "{{ omit if cluster.etcd.operator else inventory_hostname in cluster.etcd.pods }}"
        manifest_dir: "{{ place.manifest_dir | default(omit, true) }}"
      destructive: true
      undo: systemctl enable --now {{ cluster.layout[inventory_hostname].unit }}, or put the manifest back from /var/lib/rrecover/stopped

    # A server that would join again had its automatic restarts turned off until now.
    - name: Restore the server's restart policy
      shell: rm -f /run/systemd/system/{{ cluster.layout[inventory_hostname].unit | quote }}.service.d/rrecover.conf && systemctl daemon-reload
      when: cluster.etcd.embedded is not none
      vars: {rr_detail: true}

    # They outlive their server. Once the node is deleted, its pods are started elsewhere.
    - name: Stop its containers
      embedded_etcd:
        state: emptied
        unit: "{{ cluster.layout[inventory_hostname].unit }}"
      when: cluster.etcd.embedded is not none
      timeout: 300
      destructive: true
      undo: none; the server starts them when it joins again

    - name: Move its data aside
      etcd_restore:
        state: aside
        data_dir: "{{ place.data_dir | default(cluster.layout[inventory_hostname].data_dir) }}"
        mount_point: "{{ place.mount_point | default(omit) }}"
      when: not cluster.etcd.embedded or inventory_hostname not in cluster.etcd.embedded.without_etcd | default([])
      destructive: true
      undo: none; the old data is kept, but must not be moved back

# 5. The members that stay know each other, and not those that left. Their settings come last: they tell a run that
#    is resumed whether this is done.
- name: Forget the removed members
  hosts: "{{ cluster.etcd.converge }}"
  gather_facts: false
  become: true
  vars:
    rr_phase: Remove etcd members
  tasks:
    # Exactly the six files of each host (node1 is not node10), except those an API server still uses.
    - name: Remove certificates of the removed hosts
      pki:
        action: forget
        hosts: "{{ cluster.etcd.forget_certificates_of }}"
        cert_dir: "{{ cluster.layout[inventory_hostname].cert_dir }}"
      when: cluster.etcd.forget_certificates_of | length > 0
      destructive: true
      undo: copy them back from /var/lib/rrecover/<run>/pki

- import_playbook: settle-etcd.yml

# 6. API servers tolerate members that are gone, so this comes after their removal.
- import_playbook: api-servers.yml

# 7. kubeadm's configuration is what the next host joins with.
- import_playbook: kubeadm/members.yml

# 8. Kubernetes is removed from hosts that are online; certificates and settings are kept there, in
#    /var/lib/rrecover/<run>, until the removal is verified.
- name: Reset the hosts
  hosts: "{{ cluster.kube.reset }}"
  gather_facts: false
  become: true
  tasks:
    - name: Remove Kubernetes
      kube_reset:
        node: "{{ (cluster.kube.remove | selectattr('host', 'equalto', inventory_hostname) | first).node }}"
        flush_iptables: "{{ flush_iptables | default(false) | bool }}"
        # Check mode has left its manifest in place.
        stacked_etcd_removed: "{{ ansible_check_mode }}"
      timeout: 600
      destructive: true
      undo: join the host to the cluster again

- import_playbook: okd3/stop.yml

- name: Delete the nodes
  hosts: "{{ [cluster.kube.coordinator] if cluster.kube.coordinator else [] }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars:
    rr_about: kube.remove
  tasks:
    - name: Delete the node
      kube_node:
        name: "{{ item.node }}"
        state: absent
        retries: "{{ delete_node_retries | default(10) }}"
        delay: "{{ delete_node_delay_seconds | default(3) }}"
      loop: "{{ cluster.kube.remove | selectattr('registered') | list }}"
      loop_control:
        label: "{{ item.node }}"
      destructive: true
      undo: join the host to the cluster again

    - name: Show what is left to do
      debug:
        msg: "remove it from the inventory, too: `rrecover inventory remove {{ item.host }}`"
      loop: "{{ cluster.kube.remove }}"
      loop_control:
        label: "{{ item.host }}"
