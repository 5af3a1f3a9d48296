# An API server needs seconds to start, and so does the restored member, so they start side by side. The old members
# have stopped, so a new API server can only cache the restored data. The controllers restart with it, so they never act
# on what they had cached. api-servers.yml waits for all of them.
# New arguments are left to that file, which rolls them back if a ready API server fails with them.
- name: Restart the API servers while etcd starts
  hosts: >-
    {{ cluster.kube.restart
       if cluster.kube.serves_first and not (cluster.kube.etcd_servers or cluster.kube.etcd_overrides) else [] }}
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars:
    rr_phase: Restart the API servers
  tasks:
    - name: Restore the files that control planes share
      kubeadm:
        state: supplied
        api_host: "{{ cluster.kube.coordinator }}"
      when: inventory_hostname != cluster.kube.coordinator and inventory_hostname not in cluster.etcd.stacked_hosts

    # Starting etcd's pod has just done the same on its host.
    - name: Restart the kubelet and the control plane's pods
      static_pod:
        name: kube-apiserver
        state: restarted
        restart_pods: [kube-controller-manager, kube-scheduler]
        ready: false
      when: not (inventory_hostname in cluster.etcd.stacked_hosts and inventory_hostname == cluster.etcd.restore.host)
      timeout: 600
