# Worker nodes reach the API servers through a local proxy. It must list the current API servers, and none
# that is about to be removed.
- name: Update the API proxies
  hosts: "{{ cluster.kube.proxies }}"
  serial: [1, 10%]
  gather_facts: false
  become: true
  tasks:
    - name: Update the list of API servers
      api_proxy:
        servers: "{{ cluster.kube.api_servers }}"
