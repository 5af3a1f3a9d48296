# Points the kubeconfigs on the hosts `rr_clients` from the servers `rr_gone` to the endpoint's successor. One host comes
# first, and a node that worked gets its files back unless it then renews its Lease.
- name: Update the nodes' kubeconfigs
  hosts: "{{ rr_clients }}"
  serial: [1, 100%]
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars:
    successor: "{{ cluster.kube.endpoint.successor }}"
    own: "{{ cluster.kube.api_servers | selectattr('name', 'equalto', inventory_hostname) | map(attribute='address') | list }}"
    working: "{{ cluster.kube.endpoint.working | default({}) }}"
    # A failure stops a removal and a change of the endpoint. In a recovery, the old API server is gone already.
    is_recovery: "{{ not cluster.kube.remove and not cluster.kube.endpoint.former }}"
  tasks:
    # What a control plane asks its own API server stays there, and so depends on no other host.
    - name: Point the kubelet at an API server that stays
      api_clients:
        gone: "{{ rr_gone | difference(own) }}"
        server: "{{ successor }}"
        verify: "{{ not cluster.kube.endpoint.former }}"
      register: repointed
      timeout: 300
      ignore_errors: "{{ is_recovery }}"
      ignore_unreachable: "{{ is_recovery }}"

    - name: Check the node
      when: repointed is changed and inventory_hostname in working
      block:
        - name: Wait until it renews its Lease
          kube_node:
            name: "{{ working[inventory_hostname] }}"
            state: renewing
          delegate_to: "{{ cluster.kube.coordinator }}"
          timeout: 200

      rescue:
        - name: Put its kubeconfigs back
          api_clients:
            state: reverted
            server: "{{ successor }}"

        - name: Stop before the next host
          fail:
            msg: >-
              {{ inventory_hostname }} did not renew its Lease through {{ successor }}, and has its old kubeconfigs again.
              `journalctl -u kubelet` there shows why. Fix that and run the same command again, or revert the hosts
              before it with `rrecover undo`
