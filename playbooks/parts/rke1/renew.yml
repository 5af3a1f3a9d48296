# The kubelet and the proxy read their certificates only when they start.
- name: Restart the RKE nodes
  hosts: "{{ cluster.kube.renew.again | list | difference(groups.controlplane | default([])) if cluster.distribution == 'rke1' else [] }}"
  gather_facts: false
  become: true
  tasks:
    - name: Restart its kubelet and its proxy
      shell: |
        for one in kubelet kube-proxy; do
          ! docker container inspect "$one" >/dev/null 2>&1 || docker restart "$one"
        done
      timeout: 300
