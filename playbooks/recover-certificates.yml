# Renews certificates of etcd, control planes and kubelets that have expired, expire soon or are refused. A control
# plane that is down because of them comes back.
#
#   rrecover play recover-certificates -i inventory/mycluster
#
# Wrong clocks and missing CA keys are found before anything is changed. A CA itself is not renewed: that is
# `replace-ca`. Replaced certificates are kept on their host, in `/var/lib/rrecover/RUN/certificates`.
#
# On OpenShift 3 and RKE 1, certificates keep their keys and names, so the installer's next run changes nothing. k3s,
# RKE2 and k0s servers are restarted, one at a time.
- decide: recover-certificates
- import_playbook: parts/openshift4/nodes.yml
- import_playbook: parts/signed-again.yml
- import_playbook: parts/k3s/renew.yml
- import_playbook: parts/k0s/renew.yml

# 1. Without etcd nothing else comes up. It reads its certificates for every connection, so it goes on. Its CA it only
#    reads when it starts.
- name: Renew etcd certificates
  hosts: "{{ cluster.kube.renew.etcd | list }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Issue new certificates
      pki:
        action: issue
        addresses: "{{ cluster.kube.renew.etcd[inventory_hostname] }}"
        kinds: "{{ etcd_certificates | default(['member', 'admin', 'node'] if inventory_hostname in groups.etcd else ['node']) }}"
        ca_host: "{{ cluster.kube.renew.etcd_ca_host or omit }}"
        ca_key: "{{ cluster.kube.renew.etcd_ca_key or omit }}"
        like: "{{ omit if cluster.kube.renew.etcd_ca_host else inventory_hostname }}"
        cert_dir: "{{ cluster.layout[inventory_hostname].cert_dir }}"
        days: "{{ certificates_duration | default(36500) }}"
        renew_before: "{{ renew_before | default(30) }}"
        owner: "{{ etcd_owner | default(cluster.layout[inventory_hostname].user or 'etcd') }}"
      register: issued

    # If the other members have it, or this one had it.
    - name: Copy the CA key
      ca_key:
        from: "{{ cluster.kube.renew.ca_key_copies[inventory_hostname] }}"
      when: inventory_hostname in cluster.kube.renew.ca_key_copies and etcd_ca_files is not defined

    # With another CA it could not join the others. One that runs is left alone: they would all restart at once.
    - name: Restart etcd if it has not come up
      shell: systemctl is-active --quiet {{ item }} || systemctl --no-block restart {{ item }}
      loop: "{{ [cluster.layout[inventory_hostname].unit] + (['etcd-events'] if etcd_events_cluster_enabled | default(false) | bool else []) }}"
      when: issued.other_ca | default(false) and inventory_hostname in groups.etcd

# Kubespray's API servers all show etcd the certificate of the first control plane.
- name: Update copies of etcd certificates
  hosts: "{{ cluster.kube.renew.copies | map(attribute='host') | unique | list }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Copy the certificate and key
      peer_copy:
        from: "{{ item[0].from }}"
        path: "{{ item[0].path | replace('.pem', item[1]) }}"
      loop: >-
        {{ cluster.kube.renew.copies | selectattr('host', 'equalto', inventory_hostname)
           | product(['-key.pem', '.pem']) | list }}
      loop_control:
        label: "{{ item[0].path | replace('.pem', item[1]) }}"
      no_log: true

# 2. New files harm nobody: what runs goes on with the old ones. A host that fails keeps nobody up.
- name: Renew Kubernetes certificates
  hosts: "{{ cluster.kube.renew.hosts | list }}"
  gather_facts: false
  become: true
  tasks:
    - name: Renew expiring certificates
      kube_certificates:
        state: renewed
        days: "{{ renew_before | default(30) }}"
        node: "{{ cluster.kube.renew.hosts[inventory_hostname] }}"
        ca_host: "{{ cluster.kube.renew.ca_host or omit }}"
        ca_key: "{{ cluster.kube.renew.ca_key or omit }}"
      timeout: 300
      register: renewed

    # Pods do not mind.
    - name: Restart the kubelet
      service:
        name: kubelet
        state: restarted
      when: renewed.changed

# 3. The control plane reads its certificates when it starts: one host after the other.
- import_playbook: parts/api-servers.yml

# 4. A kubelet that was shut out may ask for more. Nodes of the inventory get it, nobody else.
- name: Approve certificate requests
  hosts: "{{ [cluster.kube.coordinator] if cluster.kube.renew.hosts and cluster.kube.coordinator else [] }}"
  gather_facts: false
  become: true
  tasks:
    - name: Approve requests from nodes in the inventory
      kube_csr:
        nodes: "{{ cluster.kube.nodes }}"

    - name: Wait until the node is ready
      kube_node:
        name: "{{ item }}"
        state: ready
      loop: "{{ cluster.kube.renew.hosts.values() | list }}"
      timeout: 600
