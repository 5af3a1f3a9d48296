# openshift-ansible keeps the CA on the first host alone. If that host is lost, no other could issue certificates.
- name: Share etcd's CA
  hosts: >-
    {{ cluster.etcd.converge | difference([cluster.etcd.ca_host])
       if cluster.distribution == 'okd3' and cluster.etcd.ca_host else [] }}
  gather_facts: false
  become: true
  vars:
    rr_phase: Set up etcd members
  tasks:
    - name: Create its directory
      file:
        path: "{{ etcd_cert_dir }}/{{ etcd_ca_files | first | dirname }}"
        state: directory
        mode: "0700"

    - name: Copy it
      peer_copy:
        from: "{{ cluster.etcd.ca_host }}"
        path: "{{ etcd_cert_dir }}/{{ item }}"
      loop: "{{ etcd_ca_files }}"
      no_log: true
