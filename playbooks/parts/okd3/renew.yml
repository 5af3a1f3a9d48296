# etcd reads its certificates for every connection; whoever else has read them goes on with the old ones.
- name: Restart the OpenShift 3 nodes
  hosts: "{{ cluster.kube.renew.again | list if cluster.distribution == 'okd3' else [] }}"
  gather_facts: false
  become: true
  tasks:
    - name: Restart its controllers and its kubelet
      shell: |
        if [ -f /etc/origin/node/pods/controller.yaml ]; then /usr/local/bin/master-restart controllers; fi
        for edition in atomic-openshift origin; do
          for unit in "$edition-master-controllers" "$edition-node"; do
            ! systemctl is-enabled --quiet "$unit" 2>/dev/null || systemctl --no-block restart "$unit"
          done
        done
