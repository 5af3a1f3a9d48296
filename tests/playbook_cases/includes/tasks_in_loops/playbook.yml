# hosts: 2
- hosts: nodes
  gather_facts: false
  tasks:
    - include_tasks: one.yml
      loop: [a, b]
    - include_tasks: one.yml
      loop: [c]
      loop_control: {loop_var: outer, index_var: at}
      vars: {item: "{{ outer }}-{{ at }}"}
    - include_tasks: "{{ item }}.yml"
      with_items: [one, two]
      # Ansible orders the files by the host that answers first, so both hosts begin with the same one.
      when: item == 'one' or inventory_hostname == 'h1'
    - include_tasks: {file: two.yml}
      register: r
    - debug: msg="{{ r is defined }}"
    - include_tasks: two.yml
      args: {apply: {vars: {given: applied}, when: inventory_hostname == 'h2'}}
