# Updates etcd's peer URLs from the inventory. They are wrong after `--force-new-cluster`, which leaves `localhost`
# behind, or when a host got a new address.
#
#   rrecover play repair-peer-urls -i inventory/mycluster
- decide: repair-peer-urls
- name: Update peer URLs
  hosts: "{{ [cluster.etcd.coordinator] if cluster.etcd.readdress else [] }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars:
    rr_about: etcd.readdress
  tasks:
    # Refused where nobody listens: the member would be cut off.
    - name: Update the peer URL, then wait until the member is healthy
      etcd_member:
        state: readdressed
        id: "{{ item.id }}"
        peer_url: "{{ item.peer_url }}"
      loop: "{{ cluster.etcd.readdress }}"
      loop_control:
        label: "{{ item.host }}"
      timeout: 300

- name: Update the configuration for the next start
  hosts: "{{ cluster.etcd.readdress | map(attribute='host') | select('in', cluster.etcd.converge) | list }}"
  gather_facts: false
  become: true
  tasks:
    - name: Set the peer URL
      etcd_config:
        shown_as: "{{ cluster.layout[inventory_hostname].members_file }}"
        set:
          ETCD_INITIAL_ADVERTISE_PEER_URLS: >-
            {{ (cluster.etcd.readdress | selectattr('host', 'equalto', inventory_hostname) | first).peer_url }}
- import_playbook: parts/settle-etcd.yml
