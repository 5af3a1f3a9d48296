# The URLs are written as openshift-ansible writes them, by the hosts' names, so that its next run changes nothing.
- name: Update the OpenShift 3 API servers
  hosts: >-
    {{ groups.masters | default([]) | difference(cluster.kube.remove | map(attribute='host') | list)
       if cluster.distribution == 'okd3' and (cluster.etcd.promised or cluster.kube.renew.again) else [] }}
  serial: 1
  gather_facts: false
  become: true
  ignore_unreachable: true
  vars:
    rr_phase: Update the control planes
    rr_brings_back: the API
    config: /etc/origin/master/master-config.yaml
    known: "{{ (read.content | b64decode | from_yaml).etcdClientInfo.urls }}"
    urls: &urls >-
      {% for m in cluster.etcd.promised %}{{ m.client_url if m.client_url in known else 'https://' ~ m.host ~ ':2379' }}
      {% endfor %}
    differs: "{{ cluster.etcd.promised | length > 0 and urls.split() | sort != known | sort }}"
  tasks:
    # The service has another name with each edition. One that was retired has its files, and no service.
    - name: Find its API server's service
      shell: |
        if [ -f /etc/origin/node/pods/apiserver.yaml ]; then echo /usr/local/bin/master-restart api; fi
        for unit in atomic-openshift-master-api origin-master-api atomic-openshift-master origin-master; do
          if systemctl is-enabled --quiet "$unit" 2>/dev/null; then echo "systemctl restart $unit"; fi
        done
      changed_when: false
      check_mode: false
      register: master

    - name: Update or restart its API server
      when: master.stdout | default('') != ''
      block:
        - name: Read its list of etcd members
          slurp:
            src: "{{ config }}"
          register: read
          no_log: true

        # The copy is put into place by the script that restarts: after a run that died in between, nothing would tell
        # that the API server still has the old list.
        - name: Copy its configuration
          command: cp -p {{ config }} {{ config }}.new
          when: differs

        - name: Update the list
          replace:
            path: "{{ config if ansible_check_mode else config ~ '.new' }}"
            regexp: '(?m)^(etcdClientInfo:\n(?:[ ]+.*\n)*?([ ]+)urls:\n)(?:[ ]+- .*\n)+'
            replace: "\\g<1>{% for url in urls.split() %}\\g<2>- {{ url }}\n{% endfor %}"
          when: differs

        # After a restore it has cached what no longer is, and it reads certificates when it starts.
        - name: Restart its API server
          shell: |
            {% if differs %}
            cp -p {{ config }} {{ config }}.{{ run_id }}~ && mv {{ config }}.new {{ config }} || exit 1
            restorecon {{ config }} 2>/dev/null || :
            {% endif %}
            {{ master.stdout_lines | first }}
          when: differs or cluster.etcd.restore is not none or inventory_hostname in cluster.kube.renew.again

        - name: Wait until it is ready
          uri:
            url: "https://127.0.0.1:{{ openshift_master_api_port | default(8443) }}/healthz"
            validate_certs: false
          register: healthz
          until: healthz is success
          retries: 60
          delay: 2
          when: not ansible_check_mode

- name: Update Flannel on OpenShift 3
  hosts: >-
    {{ (groups.masters | default([]) + groups.nodes | default([])) | unique
       | difference(cluster.kube.remove | map(attribute='host') | list)
       if cluster.distribution == 'okd3' and cluster.etcd.promised else [] }}
  serial: "10%"
  gather_facts: false
  become: true
  ignore_unreachable: true
  vars:
    rr_phase: Update the control planes
    config: /etc/sysconfig/flanneld
    known: "{{ flannel.stdout.split(',') }}"
    urls: *urls
  tasks:
    - name: Read its list of etcd members
      shell: sed -n 's/^FLANNEL_ETCD_ENDPOINTS=//p' {{ config }} 2>/dev/null | tr -d "\"'"
      changed_when: false
      check_mode: false
      register: flannel

    # In one script: after a run that died in between, nothing would tell that it still has to be restarted.
    - name: Update the list, and restart it where it runs
      shell: |
        sed -i.{{ run_id }}~ 's#^\(FLANNEL_ETCD_ENDPOINTS=\).*#\1{{ urls.split() | join(",") }}#' {{ config }} &&
          systemctl try-restart flanneld
      when: flannel.stdout | default('') != '' and urls.split() | sort != known | sort
