# OpenShift 4 adds nodes and members of etcd itself. Two things it leaves to people: certificates that kubelets ask for
# have to be approved, and with fewer than three members its etcd operator adds none until it is told to.
- name: Let nodes into OpenShift
  hosts: "{{ [cluster.kube.coordinator] if cluster.kube.kubelets else [] }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    # When all certificates had ended, the control plane makes its own anew first.
    - name: Wait for the API server
      command: oc get --raw /readyz
      environment:
        KUBECONFIG: &kubeconfig /etc/kubernetes/static-pod-resources/kube-apiserver-certs/secrets/node-kubeconfigs/localhost-recovery.kubeconfig
      register: ready
      until: ready is success
      retries: 120
      delay: 5
      changed_when: false

    - name: Note the time
      command: date +%s
      register: now_there
      changed_when: false
      check_mode: false

    # A kubelet does not ask for what it has.
    - name: Check which certificates they have
      command: openssl x509 -noout -checkend 60 -in /var/lib/kubelet/pki/kubelet-{{ item[1] }}-current.pem
      delegate_to: "{{ item[0] }}"
      loop: "{{ cluster.kube.kubelets | list | product(['client', 'server']) | list }}"
      register: held
      failed_when: false
      changed_when: false
      check_mode: false

    # One whose certificate has ended asks for another only when it starts. Pods go on.
    - name: Restart the kubelet
      service:
        name: kubelet
        state: restarted
      delegate_to: "{{ item }}"
      loop: "{{ cluster.kube.kubelets | list }}"

    - name: Approve requests from nodes in the inventory
      kube_csr:
        nodes: "{{ cluster.kube.nodes }}"

    # The second comes when the first is issued.
    - name: Approve the certificates that they ask for now
      kube_csr:
        nodes: "{{ ask }}"
        wait_for: "{{ 'serving' if item == 'server' else item }}"
        since: "{{ now_there.stdout }}"
      vars:
        ask: >-
          {{ held.results | rejectattr('rc', 'equalto', 0) | selectattr('item.1', 'equalto', item)
             | map(attribute='item.0') | map('extract', cluster.kube.kubelets) | list }}
      loop: [client, server]
      when: ask | length > 0
      timeout: 660

    - name: Wait until the node is ready
      kube_node:
        name: "{{ item }}"
        state: ready
      loop: "{{ cluster.kube.kubelets.values() | list }}"
      timeout: 600

- name: Let OpenShift add etcd members
  hosts: "{{ [cluster.etcd.coordinator] if cluster.etcd.operator and cluster.etcd.operator.adds else [] }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars:
    rr_phase: Set up etcd members
    kubeconfig: *kubeconfig
    override: oc patch etcd cluster --type=merge --patch
    few: useUnsupportedUnsafeNonHANonProductionUnstableEtcd
    told: "{{ unmanaged.stdout | default('{}', true) | from_json }}"
    others: "{{ told | dict2items | rejectattr('key', 'equalto', few) | list }}"
    # Without any override there is no map: an empty one would keep OpenShift from being updated.
    normal: "{{ {'spec': {'unsupportedConfigOverrides': {few: none} if others else none}} | to_json }}"
    allowed: "{{ few in told and timer.rc != 0 }}"
  environment:
    KUBECONFIG: *kubeconfig
  tasks:
    # Overrides of others stay.
    - name: Check what the operator is told already
      command: oc get etcd cluster -o 'jsonpath={.spec.unsupportedConfigOverrides}'
      register: unmanaged
      changed_when: false
      check_mode: false

    - name: Check whether an earlier run told it
      command: systemctl is-active rrecover-override.timer
      register: timer
      failed_when: false
      changed_when: false
      check_mode: false

    - name: Have the operator add them
      block:
        # It must not stay, not even when this run dies. One that died before may have left its timer.
        - name: Have the next step reverted after 45 minutes at the latest
          shell: |
            systemctl stop rrecover-override.timer 2>/dev/null
            systemd-run --collect --unit rrecover-override --on-active 45min --property Type=oneshot \
              --setenv KUBECONFIG={{ kubeconfig }} {{ override }} '{{ normal }}'
          when: not allowed

        - name: Allow it with fewer than three members
          command: >-
            {{ override }} '{"spec": {"unsupportedConfigOverrides": {"{{ few }}": true}}}'
          when: not allowed

        - name: Wait until all are members
          etcd_health:
            members: "{{ cluster.etcd.promised | map(attribute='peer_url') | list }}"
            deadline: 1800
          timeout: 1830
      always:
        - name: Require three members again
          shell: |
            {{ override }} '{{ normal }}' || exit
            systemctl stop rrecover-override.timer 2>/dev/null || :
          when: not allowed

# They may have come while nobody watched.
- name: Remove the override that an interrupted run left
  hosts: >-
    {{ cluster.etcd.promised | map(attribute='host') | list
       if cluster.etcd.operator and not cluster.etcd.operator.adds else [] }}
  gather_facts: false
  become: true
  tasks:
    - name: Check for its timer
      command: systemctl is-active rrecover-override.timer
      register: timer
      failed_when: false
      changed_when: false
      check_mode: false

    - name: Require three members again
      shell: systemctl start rrecover-override.service && systemctl stop rrecover-override.timer
      when: timer.rc == 0
