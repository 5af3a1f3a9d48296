# k3s and RKE2 servers reissue their certificates when they start. Without quorum, only the last one can be waited for.
- name: Restart the servers
  hosts: "{{ cluster.etcd.embedded.renew if cluster.distribution in ['k3s', 'rke2'] and cluster.etcd.embedded else [] }}"
  serial: 1
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Restart the service
      command: systemctl restart {{ '' if cluster.etcd.quorum.present else '--no-block' }} {{ etcd_unit }}
      timeout: 600

    - name: Wait for etcd
      uri:
        url: http://127.0.0.1:2381/health
      register: health
      until: health is success
      retries: 120
      delay: 1
      when:
        - cluster.etcd.quorum.present or inventory_hostname == cluster.etcd.embedded.renew | last
        - not ansible_check_mode | default(false)

# An agent gets its certificates only when it starts, and they expire in the same year as those of the servers.
- name: Restart the agents
  hosts: >-
    {{ (groups.agent | default([]) + groups.rke2_agents | default([]))
       if cluster.distribution in ['k3s', 'rke2'] and cluster.etcd.embedded and cluster.etcd.embedded.renew else [] }}
  serial: "10%"
  gather_facts: false
  become: true
  ignore_unreachable: true
  tasks:
    - name: Restart the agent
      command: systemctl restart {{ cluster.distribution }}-agent
      timeout: 600
