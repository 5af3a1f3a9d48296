# RKE's API servers are containers. They know etcd's members from `cluster.yml`. After a restore none of them is usable, so
# all restart at once.
- name: Restart the RKE control planes
  hosts: >-
    {{ groups.controlplane | default([])
       if cluster.distribution == 'rke1' and (cluster.etcd.restore is not none or cluster.kube.renew.again) else [] }}
  serial: "{{ 1 if cluster.etcd.restore is none else '100%' }}"
  gather_facts: false
  become: true
  ignore_unreachable: true
  vars:
    rr_phase: Update the control planes
    rr_brings_back: the API
  tasks:
    - name: Check whether it is a control plane
      command: docker container inspect --format exists kube-apiserver
      changed_when: false
      failed_when: false
      register: rke_server

    # After a restore they have cached what no longer is, and they read certificates when they start.
    - name: Restart its containers
      command: docker restart kube-apiserver kube-controller-manager kube-scheduler kubelet kube-proxy
      timeout: 300
      when: rke_server.rc | default(1) == 0
      register: restarted

    # It listens long before it answers.
    - name: Wait until its API server is ready
      command: >-
        docker exec kube-apiserver kubectl --kubeconfig /etc/kubernetes/ssl/kubecfg-kube-node.yaml --request-timeout 5s
        get --raw /healthz
      register: healthz
      until: healthz is success
      retries: 60
      delay: 2
      changed_when: false
      when: restarted is changed and not ansible_check_mode
