# A snapshot has nothing of etcd's old API, which Flannel keeps its network in on OpenShift 3.
- name: Put back data of etcd's version 2
  hosts: "{{ [cluster.etcd.restore.host] if cluster.etcd.restore and cluster.distribution == 'okd3' else [] }}"
  gather_facts: false
  become: true
  vars:
    place: "{{ cluster.etcd.places[inventory_hostname] | default({}) }}"
    data_dir: "{{ place.data_dir | default(cluster.etcd.restore.data_dir) }}"
  tasks:
    - name: Write the keys of the old data
      etcd_v2:
        from: "{{ data_dir }}{{ '/' if place.mount_point | default(false) else '.' }}rrecover-{{ run_id }}"
      timeout: 1800
