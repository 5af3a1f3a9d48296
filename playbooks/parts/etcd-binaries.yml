# Gives the host of a restore those of etcd's binaries that are neither installed there nor in its image. The steps
# take binaries out of the host's own image by themselves.
- name: Copy the restore tool
  hosts: >-
    {{ [cluster.etcd.restore.host] if cluster.etcd.restore and cluster.etcd.restore.tool_from else [] }}
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars:
    rr_phase: Back up etcd
    source: "{{ cluster.etcd.restore.tool_from }}"
  tasks:
    - name: Copy etcd's binaries from another host or the backup
      etcd_binaries:
        version: "{{ source.version }}"
        from: "{{ source.host or omit }}"
        archives: "{{ source.archives | default(omit) }}"
      register: binaries
      timeout: 1800

    # If these fail, the runtime pulls the image when etcd starts.
    - name: Copy etcd's image from that host
      container_images:
        from: "{{ source.host }}"
        images: ["{{ source.image }}"]
      when: source.image is not none and source.host | length > 0
      ignore_errors: true
      timeout: 1800

    - name: Load etcd's image from the backup
      container_images:
        archive: "{{ binaries.images }}"
      when: source.image is not none and binaries.images is defined
      ignore_errors: true
      timeout: 1800
