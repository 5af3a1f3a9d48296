# Checks that every host answers and allows root access. Changes nothing.
#
#   rrecover play ping -i inventory/mycluster
- name: Ping all hosts
  hosts: all
  gather_facts: false
  tasks:
    - name: Ping as root
      ping:
      become: true
