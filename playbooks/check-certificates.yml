# Shows when the certificates of Kubernetes, etcd and the kubelets expire, on every host. Changes nothing.
#
#   rrecover play check-certificates -i inventory/mycluster -e renew_before=60
#
# Exits with 2 if any has expired or expires within `renew_before` days, so it can run from a timer.
- name: Check certificates
  hosts: etcd:kube_control_plane:kube-master:kube_node:kube-node
  gather_facts: false
  become: true
  tasks:
    - name: Check when each certificate expires
      kube_certificates:
        days: "{{ renew_before | default(30) }}"
      register: seen
      failed_when: seen.ending | length > 0
