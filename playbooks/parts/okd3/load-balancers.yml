# OpenShift 3's load balancers lead to masters, and to the routers on other nodes.
- name: Take the nodes out of OpenShift's load balancers
  hosts: "{{ groups.lb | default([]) if cluster.distribution == 'okd3' and cluster.kube.remove else [] }}"
  serial: 1
  gather_facts: false
  become: true
  ignore_unreachable: true
  vars:
    config: /etc/haproxy/haproxy.cfg
    leaving: >-
      {{ (cluster.kube.remove | map(attribute='host') | list + cluster.kube.remove | map(attribute='node') | list
          + cluster.kube.remove | map(attribute='addresses') | flatten) | map('regex_escape') | join('|') }}
  tasks:
    - name: Check whether it is haproxy
      stat:
        path: "{{ config }}"
      register: haproxy

    - name: Remove their lines
      replace:
        path: "{{ config }}"
        regexp: '(?m)^[ \t]*server[ \t]+(?:\S+[ \t]+)?(?:{{ leaving }})(?::\d+)?(?:[ \t].*)?\n'
        validate: haproxy -c -q -f %s
        backup: true
      when: (haproxy.stat | default({})).exists | default(false)
      register: changed

    # Also where a run that was cut off has removed the lines. Connections that are open go on with the old process.
    - name: Reload haproxy
      shell: "! systemctl is-active --quiet haproxy || systemctl reload haproxy || systemctl restart haproxy"
      changed_when: changed is changed
      when: (haproxy.stat | default({})).exists | default(false)
