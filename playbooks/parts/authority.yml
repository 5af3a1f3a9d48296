# Who is trusted changes on every node, then whoever has read it restarts: control planes, kubelets, and static pods
# that mount a kubeconfig; no other pods.
# `trust` is `old and new`, `new and old` or `new`. The first one signs.
- name: Update who is trusted
  hosts: "{{ cluster.kube.authority.nodes | list }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars:
    me: "{{ cluster.kube.authority.nodes[inventory_hostname] }}"
    config: "{{ cluster.layout[inventory_hostname].kubernetes.config_dir.value }}"
    files: >-
      {{ ['ca.crt'] + (['front-proxy-ca.crt', 'sa.pub'] if me.control_plane else [])
         + (['apiserver.crt'] if me.control_plane and trust == 'old and new' else []) }}
    # Of the file `files[at]`: what it holds, what belongs to the new authority, and what it is to hold.
    own: "{{ present.results[at].content | b64decode }}"
    next: "{{ added.results[at].content | default('') | b64decode }}"
    text: >-
      {{ {'old and new': own if next in own else own ~ next,
          'new and old': next ~ own | replace(next, ''),
          'new': own | regex_replace('(?s)(-----END [A-Z ]+-----\n).*', '\1')}[trust] }}
  tasks:
    - name: Read who is trusted
      slurp:
        src: "{{ me.directory }}/{{ item }}"
      loop: "{{ files }}"
      register: present

    - name: Read the new ones
      slurp:
        src: "{{ me.directory }}/next-{{ item }}"
      loop: "{{ files }}"
      register: added
      when: trust != 'new' and not ansible_check_mode

    - name: Find kubeconfigs
      find:
        paths: ["{{ config }}", /root/.kube]
        patterns: ["*.conf", config]
        contains: ' *certificate-authority-data: '
      register: kubeconfigs

    # Root's may know other clusters, too.
    - name: Update kubeconfigs
      replace:
        path: "{{ item.path }}"
        regexp: >-
          (certificate-authority-data: ){{ '.*' if item.path.startswith(config ~ '/') else present.results[0].content | regex_escape }}
        replace: '\g<1>{{ text | b64encode }}'
      vars:
        at: 0
      loop: "{{ kubeconfigs.files }}"
      loop_control:
        label: "{{ item.path }}"
      # A diff would have the client's private key.
      diff: false

    - name: Update the CA certificates
      copy:
        dest: "{{ me.directory }}/{{ files[at] }}"
        content: "{{ text }}"
      vars:
        at: "{{ item }}"
      loop: "{{ range(files | length) | list }}"
      loop_control:
        label: "{{ files[item] }}"

    - name: Put the new keys in place
      copy:
        remote_src: true
        src: "{{ me.directory }}/next-{{ item }}"
        dest: "{{ me.directory }}/{{ item | replace('ca.crt', 'signing-ca.crt') }}"
        mode: "0600"
      loop: [ca.crt, ca.key, front-proxy-ca.key, sa.key]
      when: me.control_plane and trust == 'new and old' and not ansible_check_mode

    - name: Reissue the certificates
      certificate_renewal:
        paths: "{{ cluster.kube.renew.again[inventory_hostname] }}"
        authorities: "{{ cluster.kube.renew.authorities }}"
      when: trust == 'new and old' and cluster.kube.renew.again[inventory_hostname] | length > 0

- name: Restart the control planes
  hosts: "{{ cluster.kube.control_plane }}"
  serial: 1
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars:
    directory: "{{ cluster.kube.authority.nodes[inventory_hostname].directory }}"
  tasks:
    - name: Restart the API server
      static_pod:
        name: kube-apiserver
        state: current
        reads: >-
          {{ ['ca.crt', 'front-proxy-ca.crt', 'apiserver.crt', 'apiserver-kubelet-client.crt', 'front-proxy-client.crt',
              'sa.pub', 'sa.key'] | map('regex_replace', '^', directory ~ '/') | list }}
      timeout: 600

    # One that only knows an authority that has expired doesn't exchange pods.
    - name: Restart the kubelet
      service:
        name: kubelet
        state: restarted
      when: trust == 'new and old' and not cluster.kube.authority.trust_first

    - name: Restart the controller manager
      static_pod:
        name: kube-controller-manager
        state: current
        arguments:
          cluster-signing-cert-file: "{{ directory }}/{{ 'ca.crt' if trust == 'new' else 'signing-ca.crt' }}"
        reads: ["{{ directory }}/ca.crt", "{{ directory }}/sa.key"]
      timeout: 600
      when: trust != 'old and new' or cluster.kube.authority.signs

    - name: Restart the scheduler
      static_pod:
        name: kube-scheduler
        state: current
      timeout: 600

    # kube-vip holds the API's address only while it can use this host's API server.
    - name: Restart the pods that mount a changed kubeconfig
      stale_pods:
      timeout: 600

# A kubelet that starts also gets new tokens for its pods.
- name: Restart the kubelets
  hosts: "{{ cluster.kube.authority.nodes | list }}"
  serial: "10%"
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars:
    me: "{{ cluster.kube.authority.nodes[inventory_hostname] }}"
    layout: "{{ cluster.layout[inventory_hostname].kubernetes }}"
  tasks:
    - name: Restart the kubelet if it has read other files
      shell: |
        since=$(systemctl show kubelet --property=ActiveEnterTimestamp | cut -d = -f 2)
        find -L {{ me.directory }}/ca.crt {{ layout.kubelet_kubeconfig.value }} \
          {{ layout.kubelet_cert_dir.value }}/*.pem -newermt "$since" | grep -q . || exit 0
        systemctl restart kubelet && echo restarted
      environment:
        TZ: UTC
      register: kubelet
      changed_when: kubelet.stdout == 'restarted'

    - name: Restart the pods that mount a changed kubeconfig
      stale_pods:
      timeout: 600

    - name: Wait until the node is ready
      kube_node:
        name: "{{ me.node }}"
        state: ready
      delegate_to: "{{ cluster.kube.coordinator }}"

# Hosts that join look there.
- name: Update cluster-info
  hosts: "{{ [cluster.kube.coordinator] if cluster.kube.authority.nodes else [] }}"
  gather_facts: false
  become: true
  vars:
    directory: "{{ cluster.kube.authority.nodes[inventory_hostname].directory }}"
  tasks:
    - name: Write who is trusted into it
      kube_trust:
        action: cluster_info
        directory: "{{ directory }}"
      register: written
      until: written is success
      retries: 5

    # Aggregated API servers trust what this ConfigMap has. API servers add their CAs to it, and remove only expired ones.
    - name: Take the old CAs out of extension-apiserver-authentication
      kube_trust:
        action: aggregation
        directory: "{{ directory }}"
      when: trust == 'new'
      register: retired
      until: retired is success
      retries: 5
