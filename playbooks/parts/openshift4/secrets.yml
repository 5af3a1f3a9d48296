# A new machine with the same name gets its own certificates.
- name: Delete OpenShift's certificates of removed members
  hosts: "{{ [cluster.etcd.coordinator] if cluster.etcd.operator and cluster.etcd.dead else [] }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars:
    rr_about: etcd.dead
    rr_phase: Remove etcd members
  tasks:
    - name: Delete their Secrets
      command: >-
        oc delete secret --namespace openshift-etcd --ignore-not-found
        etcd-peer-{{ item.name }} etcd-serving-{{ item.name }} etcd-serving-metrics-{{ item.name }}
      environment:
        KUBECONFIG: /etc/kubernetes/static-pod-resources/kube-apiserver-certs/secrets/node-kubeconfigs/localhost-recovery.kubeconfig
      loop: "{{ cluster.etcd.dead }}"
      loop_control:
        label: "{{ item.name }}"
