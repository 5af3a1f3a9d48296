# k0s controllers reissue their certificates when they start. Without quorum, only the last one can be waited for.
- name: Restart the controllers
  hosts: "{{ cluster.etcd.embedded.renew if cluster.distribution == 'k0s' and cluster.etcd.embedded else [] }}"
  serial: 1
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Restart the service
      command: systemctl restart {{ '' if cluster.etcd.quorum.present else '--no-block' }} {{ etcd_unit }}
      timeout: 600

    - name: Wait for etcd
      command: timeout 5 k0s etcd member-list
      environment:
        PATH: /usr/local/bin:/usr/bin:/bin
      changed_when: false
      register: listed
      until: listed is success
      retries: 120
      delay: 1
      when:
        - cluster.etcd.quorum.present or inventory_hostname == cluster.etcd.embedded.renew | last
        - not ansible_check_mode | default(false)
