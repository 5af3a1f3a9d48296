# The units come with the backup's binaries.
- name: Start OpenShift on the rebuilt hosts
  hosts: "{{ cluster.rebuild | map(attribute='host') | list if cluster.distribution == 'okd3' else [] }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars:
    rr_phase: Rebuild from the backup
    units: "{{ brought.results | map(attribute='units') | flatten | unique }}"
  tasks:
    # Nothing waits for them: an API server tries again until etcd is back.
    - name: Start the OpenShift 3 services
      shell: |
        for unit in {{ units | join(' ') }}; do
          case $unit in
          *openshift-master* | origin-master*) needs=/etc/origin/master/master-config.yaml ;;
          *openshift-node* | origin-node*) needs=/etc/origin/node/node-config.yaml ;;
          *) continue ;;
          esac
          [ ! -e "$needs" ] || { systemctl enable "$unit" && systemctl start --no-block "$unit"; }
        done
