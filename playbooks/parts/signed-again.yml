# Certificates that no tool on their host can renew are reissued as they are, where the key of their CA is. Those are the
# certificates of openshift-ansible and RKE, and kubeadm's with an external etcd or on a host that lacks a CA's key.

- import_playbook: rke1/state-file.yml

- name: Reissue certificates
  hosts: "{{ cluster.kube.renew.again | list }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Reissue them
      certificate_renewal:
        paths: "{{ cluster.kube.renew.again[inventory_hostname] }}"
        authorities: "{{ cluster.kube.renew.authorities }}"
        saved_keys: "{{ cluster.kube.renew.saved_keys or omit }}"
      timeout: 300
      # After a run that was cut off, some only have to be read.
      when: cluster.kube.renew.again[inventory_hostname] | length > 0

- import_playbook: okd3/renew.yml
- import_playbook: rke1/renew.yml
