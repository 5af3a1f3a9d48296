# An API server needs seconds to start, and so does the restored member, so they start side by side. The old members
# have stopped, so a new API server can only cache the restored data. api-servers.yml waits until it is ready.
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
      when: inventory_hostname != cluster.kube.coordinator and not cluster.etcd.stacked

    # This clears its restart back-off. Starting etcd's pod has just done the same.
    - name: Restart the kubelet
      service:
        name: kubelet
        state: restarted
      when: not (cluster.etcd.stacked and inventory_hostname == cluster.etcd.restore.host)
      vars: {rr_detail: true}

    - name: Restart the API server
      static_pod:
        name: kube-apiserver
        state: restarted
        graceful: false
        ready: false
      timeout: 600
