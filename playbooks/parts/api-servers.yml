# API servers get the current list of etcd members. After a restore or a renewal they are restarted, so that they
# drop cached data and read the new certificates.

# An API server tolerates members that are gone, so this comes after their removal. One at a time, each ready
# again before the next.
- name: Update the API servers
  hosts: >-
    {{ cluster.kube.control_plane
       if cluster.kube.etcd_servers or cluster.kube.etcd_overrides or cluster.kube.restart else [] }}
  serial: 1
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars:
    members: "{{ cluster.kube.etcd_servers | join(',') }}"
    overrides: "{{ cluster.kube.etcd_overrides }}"
    anew: "{{ inventory_hostname in cluster.kube.restart }}"
  tasks:
    # Its etcd client certificate may have been lost together with the local etcd member.
    - name: Restore the files that control planes share
      kubeadm:
        state: supplied
        api_host: "{{ cluster.kube.coordinator }}"
      when: anew and inventory_hostname != cluster.kube.coordinator

    # After repeated crashes it waits up to five minutes before it restarts a pod.
    - name: Restart the kubelet
      service:
        name: kubelet
        state: restarted
      when: anew

    - name: Update or restart the API server
      static_pod:
        name: kube-apiserver
        state: "{{ 'restarted' if anew else 'present' }}"
        arguments: >-
          {{ ({'etcd-servers': members} if members else {})
             | combine({'etcd-servers-overrides': overrides} if overrides else {}) }}
      timeout: 600

    - name: Restart the controller manager and scheduler
      static_pod:
        name: "{{ item }}"
        state: restarted
      loop: [kube-controller-manager, kube-scheduler]
      when: anew
      timeout: 600

# RKE's are containers. They know etcd's members from `cluster.yml`. After a restore none of them is good for anything, and
# nobody waits for another.
- name: Restart the control planes of RKE
  hosts: >-
    {{ groups.controlplane | default([])
       if groups.rke is defined and (cluster.etcd.restore is not none or cluster.kube.renew.again) else [] }}
  serial: "{{ 1 if cluster.etcd.restore is none else '100%' }}"
  gather_facts: false
  become: true
  ignore_unreachable: true
  tasks:
    - name: Check whether it is a control plane
      command: docker container inspect kube-apiserver
      changed_when: false
      failed_when: false
      no_log: true
      register: rke_server

    # After a restore they have cached what no longer is, and they read certificates when they start.
    - name: Restart its containers
      command: docker restart kube-apiserver kube-controller-manager kube-scheduler kubelet kube-proxy
      timeout: 300
      when: rke_server.rc | default(1) == 0
      register: restarted

    # It listens long before it answers.
    - name: Wait until its API server is ready
      command: >-
        docker exec kube-apiserver kubectl --kubeconfig /etc/kubernetes/ssl/kubecfg-kube-node.yaml --request-timeout 5s
        get --raw /healthz
      register: healthz
      until: healthz is success
      retries: 60
      delay: 2
      changed_when: false
      when: restarted is changed and not ansible_check_mode

# The URLs are written as openshift-ansible writes them, by the hosts' names, so that its next run changes nothing.
- name: Update the API servers of OpenShift 3
  hosts: >-
    {{ groups.masters | default([]) | difference(cluster.kube.remove | map(attribute='host') | list)
       if groups.OSEv3 is defined and (cluster.etcd.promised or cluster.kube.renew.again) else [] }}
  serial: 1
  gather_facts: false
  become: true
  ignore_unreachable: true
  vars:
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
        - name: Copy its settings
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

- name: Update Flannel of OpenShift 3
  hosts: >-
    {{ (groups.masters | default([]) + groups.nodes | default([])) | unique
       | difference(cluster.kube.remove | map(attribute='host') | list)
       if groups.OSEv3 is defined and cluster.etcd.promised else [] }}
  serial: "10%"
  gather_facts: false
  become: true
  ignore_unreachable: true
  vars:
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
