# Cleans up pods and nodes that have changed since a restored snapshot was taken.
#
#   rrecover play tidy-after-restore -i inventory/mycluster --check
#
# Pods that run on nodes but aren't in etcd any more are stopped, and hosts whose node is missing register again: both
# by a restart of their kubelet, which leaves all other pods running. Nodes that are back although their machines are
# gone are listed, and deleted if you name them in `rr_fence_confirmed`.
- decide: tidy-after-restore

- name: Delete nodes whose machines are gone
  hosts: "{{ [cluster.kube.coordinator] if cluster.kube.forget else [] }}"
  gather_facts: false
  become: true
  vars:
    rr_about: kube.forget
  tasks:
    - name: Delete the node
      kube_node:
        name: "{{ item }}"
        state: absent
      loop: "{{ cluster.kube.forget }}"
      destructive: true
      undo: restart the kubelet of its machine, which registers it again

    # Kubernetes does so by force after six minutes: the machine is off.
    - name: Wait until its volumes are detached
      kube_node:
        name: "{{ item }}"
        state: detached
        deadline: 480
      loop: "{{ cluster.kube.forget }}"
      timeout: 600

- name: End what the API server doesn't have
  hosts: "{{ cluster.kube.tidy | list }}"
  serial: "20%"
  gather_facts: false
  become: true
  tasks:
    - name: Restart the kubelet where it is needed
      kube_strays:
        node: "{{ cluster.kube.tidy[inventory_hostname] }}"
        api_host: "{{ cluster.kube.coordinator }}"
      timeout: 600
      destructive: true
      undo: none; what created the pods can create them again

# The provider's side is known to nobody here.
- name: Say how to find load balancers and volumes that the cluster no longer knows
  hosts: "{{ [cluster.kube.coordinator] }}"
  gather_facts: false
  tasks:
    - name: Show the commands
      debug:
        msg: >-
          Load balancers and volumes that were made after the snapshot still exist at their provider. To see their Services
          and PersistentVolumes, compare with the data from before the restore: `rrecover backup diff SNAPSHOT`
