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
      timeout: "{{ 1500 if cluster.distribution == 'rke2' else 600 }}"

    # The old pod of etcd answers until the restarted server has replaced it. This waits for the start that is under way.
    - name: Wait until the servers are ready
      command: timeout 400 systemctl start {{ etcd_unit }}
      delegate_to: "{{ item }}"
      loop: "{{ cluster.etcd.embedded.renew }}"
      register: ready
      until: ready is success
      retries: 1
      changed_when: false
      timeout: 600
      when:
        - cluster.distribution == 'rke2' and not cluster.etcd.quorum.present
        - inventory_hostname == cluster.etcd.embedded.renew | last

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

- name: Restart the servers without etcd
  hosts: >-
    {{ cluster.etcd.embedded.without_etcd | default([])
       if cluster.distribution in ['k3s', 'rke2'] and cluster.etcd.embedded and cluster.etcd.embedded.renew else [] }}
  serial: 1
  gather_facts: false
  become: true
  tasks:
    - name: Restart the server
      command: systemctl restart {{ etcd_unit }}
      timeout: 1500

# An agent gets its certificates only when it starts, and they expire in the same year as those of the servers.
- name: Restart the agents
  hosts: "{{ cluster.etcd.embedded.agents | default([]) if cluster.etcd.embedded else [] }}"
  serial: "10%"
  gather_facts: false
  become: true
  ignore_unreachable: true
  tasks:
    - name: Restart the agent
      command: systemctl restart {{ cluster.distribution }}-agent
      timeout: 600
