# Evaluates Kubespray's variable `downloads` once. Ansible would do so in every download task, for half a minute.
- hosts: kube_control_plane[0]
  gather_subset: [min]
  roles: [dynamic_groups, kubespray_defaults]
  tasks:
    - delegate_to: localhost
      vars:
        ansible_become: false
        enabled: "{{ downloads | dict2items | selectattr('value.enabled') | items2dict }}"
      copy:
        dest: "{{ playbook_dir }}/downloads.json"
        content: "{{ {'downloads': enabled} | to_json }}"
