# Replaces the Kubernetes CA and the service account signing key.
#
#   rrecover play replace-ca -i inventory/mycluster
#
# Use it if a CA of kubeadm or Kubespray is expiring, or if its key has leaked or is lost. Pods keep running.
# The new CA is trusted everywhere before it signs anything, and the old one stays trusted until
# `rrecover play retire-ca`. A CA that has expired is replaced at once.
#
# Replaced files are kept on each host, in `/var/lib/rrecover/RUN/authority`. etcd's own CA is not changed.
- decide: replace-ca

- name: Keep a copy of all certificates and kubeconfigs
  hosts: "{{ cluster.kube.authority.nodes | list }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars:
    kept: "/var/lib/rrecover/{{ run_id }}/authority"
    config: "{{ cluster.layout[inventory_hostname].kubernetes.config_dir.value }}"
    directory: "{{ cluster.kube.authority.nodes[inventory_hostname].directory }}"
  tasks:
    - name: Copy them
      shell: >-
        umask 077 && mkdir -p {{ kept }} &&
        cp -aH {{ config }} {{ '' if directory.startswith(config ~ '/') else directory }} {{ kept }} &&
        cp -a {{ cluster.layout[inventory_hostname].kubernetes.kubelet_cert_dir.value }} {{ kept }}/kubelet-pki
      args:
        creates: "{{ kept }}/kubelet-pki"

# 1. `next-…` are the successors of the files without it. What is there already was made by a run that was cut off.
- name: Create the new CA
  hosts: "{{ [cluster.kube.coordinator] if cluster.kube.authority.nodes else [] }}"
  gather_facts: false
  become: true
  vars:
    directory: "{{ cluster.kube.authority.nodes[inventory_hostname].directory }}"
  tasks:
    - name: Make one for Kubernetes and one for its front proxy
      shell: >-
        umask 077 && openssl req -x509 -newkey rsa:2048 -nodes -sha256 -days 3650 -config /dev/stdin
        -subj /CN=kubernetes-{{ item }}-{{ run_id }} -keyout next-{{ item }}.key -out next-{{ item }}.crt
      args:
        chdir: "{{ directory }}"
        creates: "{{ directory }}/next-{{ item }}.crt"
        stdin: |
          [req]
          distinguished_name = name
          x509_extensions = authority
          [name]
          [authority]
          basicConstraints = critical, CA:TRUE
          keyUsage = critical, digitalSignature, keyEncipherment, keyCertSign
          subjectKeyIdentifier = hash
      loop: [front-proxy-ca, ca]

    # API servers show it with their certificates. So pods that only know the old CA trust them, too.
    - name: Cross-sign the new CA with the old one
      cross_sign:
        src: "{{ directory }}/next-ca.crt"
        ca: "{{ directory }}/ca.crt"
        dest: "{{ directory }}/next-apiserver.crt"
      when: cluster.kube.authority.signs

    - name: Record that there is no cross-signed certificate
      copy:
        content: ""
        dest: "{{ directory }}/next-apiserver.crt"
        force: false
      when: not cluster.kube.authority.signs

    - name: Make a key for tokens of service accounts
      shell: umask 077 && openssl genrsa -out next-sa.key 2048 && openssl rsa -in next-sa.key -pubout -out next-sa.pub
      args:
        chdir: "{{ directory }}"
        creates: "{{ directory }}/next-sa.pub"

- name: Distribute the new CA
  hosts: "{{ cluster.kube.authority.nodes | list | difference([cluster.kube.coordinator]) }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars:
    me: "{{ cluster.kube.authority.nodes[inventory_hostname] }}"
  tasks:
    - name: Copy what the host needs of it
      peer_copy:
        from: "{{ cluster.kube.coordinator }}"
        src: "{{ cluster.kube.authority.nodes[cluster.kube.coordinator].directory }}/next-{{ item }}"
        path: "{{ me.directory }}/next-{{ item }}"
        optional: "{{ ansible_check_mode }}"
      loop: >-
        {{ ['ca.crt'] + (['ca.key', 'front-proxy-ca.crt', 'front-proxy-ca.key', 'apiserver.crt', 'sa.pub', 'sa.key']
                         if me.control_plane else []) }}
      no_log: true

# 2. Everybody trusts both, and the old one still signs. The controller manager doesn't start if the file that it signs with
#    has two.
- name: Keep a copy of the signing CA
  hosts: >-
    {{ cluster.kube.control_plane if cluster.kube.authority.trust_first and cluster.kube.authority.signs else [] }}
  serial: 1
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars:
    directory: "{{ cluster.kube.authority.nodes[inventory_hostname].directory }}"
  tasks:
    - name: Copy it
      copy:
        remote_src: true
        src: "{{ directory }}/ca.crt"
        dest: "{{ directory }}/signing-ca.crt"
        force: false
        mode: "0600"

    - name: Have the controller manager sign with the copy
      static_pod:
        name: kube-controller-manager
        arguments:
          cluster-signing-cert-file: "{{ directory }}/signing-ca.crt"
      timeout: 600

- import_playbook: parts/authority.yml
  vars:
    trust: old and new
  when: cluster.kube.authority.trust_first

# 3. The new one signs.
- import_playbook: parts/authority.yml
  vars:
    trust: new and old

# The host that made them comes last: while it has them, a run that was cut off goes on from here.
- name: Clear up
  hosts: "{{ cluster.kube.authority.nodes | list }}"
  gather_facts: false
  become: true
  vars:
    directory: "{{ cluster.kube.authority.nodes[inventory_hostname].directory }}"
  tasks:
    - name: Remove what has its place now
      shell: rm -f {{ directory }}/next-*
      when: inventory_hostname != cluster.kube.coordinator

    - name: Remove it on the host that made it
      shell: rm -f {{ directory }}/next-*
      when: inventory_hostname == cluster.kube.coordinator

    - name: Say what is left to do
      debug:
        msg: >-
          the old CA is still trusted: hand out new kubeconfigs and tokens, then run `rrecover play retire-ca`, before you
          upgrade Kubernetes or add a control plane
      when: inventory_hostname == cluster.kube.coordinator
