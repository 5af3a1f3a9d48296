# Certificates that openshift-ansible and RKE have issued are signed again as they are, by the authorities that have signed
# them. Their installers find their files as they left them.

- import_playbook: rke1/state-file.yml

- name: Renew the distribution's certificates
  hosts: "{{ cluster.kube.renew.again | list }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Reissue them
      certificate_renewal:
        paths: "{{ cluster.kube.renew.again[inventory_hostname] }}"
        authorities: "{{ cluster.kube.renew.authorities }}"
      timeout: 300
      # After a run that was cut off, some only have to be read.
      when: cluster.kube.renew.again[inventory_hostname] | length > 0

- import_playbook: okd3/renew.yml
- import_playbook: rke1/renew.yml
