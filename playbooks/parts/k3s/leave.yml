# A stopped server leaves its workloads running, and on a host that is no longer a node, nothing would stop them.
- name: Stop the pods of the removed servers
  hosts: "{{ cluster.etcd.retire if cluster.distribution == 'rke2' and cluster.etcd.embedded else [] }}"
  gather_facts: false
  become: true
  vars:
    rr_phase: Remove etcd members
  tasks:
    - name: Run rke2-killall.sh
      shell: "! command -v rke2-killall.sh || rke2-killall.sh"
      environment:
        PATH: /usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin:/opt/rke2/bin
        RKE2_DATA_DIR: "{{ cluster.layout[inventory_hostname].data_dir | dirname | dirname | dirname }}"
      timeout: 300
      destructive: true
      undo: none; the pods start on other nodes
