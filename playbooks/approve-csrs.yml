# Approves certificate signing requests from nodes in the inventory. Any other request is listed and left alone.
#
#   rrecover play approve-csrs -i inventory/mycluster
#
# Runs on any control plane that is ready, not just the first in the group.
- decide: approve-csrs

- name: Approve certificate requests
  hosts: "{{ [cluster.kube.coordinator] if not cluster.kube.kubelets else [] }}"
  gather_facts: false
  become: true
  tasks:
    - name: Approve requests from nodes in the inventory
      kube_csr:
        nodes: "{{ cluster.kube.nodes }}"
      register: requests

    # A task that changes nothing prints nothing.
    - name: List the other requests
      debug:
        msg: "{{ requests.msg }}"
      when: requests is not changed

- import_playbook: parts/openshift4/nodes.yml
