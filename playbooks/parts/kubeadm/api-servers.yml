# An API server tolerates members that are gone, so this comes after their removal. One at a time, each ready
# again before the next. A recovery imports this twice, and it runs either `before_members` are added or after.
- name: Update the API servers
  hosts: >-
    {{ cluster.kube.control_plane
       if (cluster.kube.etcd_servers or cluster.kube.etcd_overrides or cluster.kube.restart)
          and cluster.kube.serves_first == before_members else [] }}
  serial: 1
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars:
    rr_brings_back: the API
    members: "{{ '' if inventory_hostname in cluster.etcd.stacked_hosts else cluster.kube.etcd_servers | join(',') }}"
    overrides: "{{ cluster.kube.etcd_overrides }}"
    anew: "{{ inventory_hostname in cluster.kube.restart }}"
    # By restart.yml, so that they only have to come up.
    is_restarted: "{{ before_members and not (cluster.kube.etcd_servers or overrides) }}"
  tasks:
    # Its etcd client certificate may have been lost together with the local etcd member.
    - name: Restore the files that control planes share
      kubeadm:
        state: supplied
        api_host: "{{ cluster.kube.coordinator }}"
      when: anew and not is_restarted and inventory_hostname not in [cluster.kube.coordinator] + cluster.etcd.stacked_hosts

    # After repeated crashes it waits up to five minutes before it restarts a pod.
    - name: Restart the kubelet
      service:
        name: kubelet
        state: restarted
      when: anew and not is_restarted
      vars: {rr_detail: true}

    - name: Update or restart the API server
      static_pod:
        name: kube-apiserver
        state: "{{ ('started' if is_restarted else 'restarted') if anew else 'present' }}"
        # What it has cached is older than the restore, so no request is worth finishing.
        graceful: "{{ not cluster.etcd.restore }}"
        arguments: >-
          {{ ({'etcd-servers': members} if members else {})
             | combine({'etcd-servers-overrides': overrides} if overrides else {}) }}
      timeout: 600

    - name: Restart the controller manager and scheduler, or wait for them
      static_pod:
        name: "{{ item }}"
        state: "{{ 'started' if is_restarted else 'restarted' }}"
      loop: [kube-controller-manager, kube-scheduler]
      when: anew and not (item == 'kube-controller-manager' and cluster.etcd.is_held is defined)
      timeout: 600
      vars: {rr_detail: true}

# kube-vip, for one, would lose the API when its old certificate expires. One host at a time, so that another can hold the address.
- name: Restart other static pods that have read an old kubeconfig
  hosts: >-
    {{ [] if before_members or cluster.etcd.restore else (cluster.kube.restart + cluster.kube.renew.hosts | list) | unique }}
  serial: 1
  gather_facts: false
  become: true
  vars:
    rr_same_phase: true
  tasks:
    - name: Restart the pods that mount a renewed kubeconfig
      stale_pods:
      timeout: 600
