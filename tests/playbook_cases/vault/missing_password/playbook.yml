# refused: sealed.yml:1:1: the content is encrypted with Ansible Vault, and there is no vault password
- hosts: nodes
  gather_facts: false
  vars_files:
    - sealed.yml
  tasks: []
