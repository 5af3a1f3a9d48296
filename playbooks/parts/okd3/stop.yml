# OpenShift 3 keeps its files: whoever enables its services again has the node back.
- name: Stop OpenShift on the removed hosts
  hosts: "{{ cluster.kube.stop }}"
  gather_facts: false
  become: true
  tasks:
    # Masters of 3.10 and later have their kubelet run these.
    - name: Stop its static pods
      shell: |
        cd /etc/origin/node/pods && ls ./*.yaml || exit 0
        mkdir -p ../pods-stopped && mv ./*.yaml ../pods-stopped/
      register: stopped_pods
      changed_when: stopped_pods.stdout != ''
      destructive: true
      undo: mv /etc/origin/node/pods-stopped/* /etc/origin/node/pods/

    - name: Wait until its API server has stopped
      wait_for:
        port: "{{ openshift_master_api_port | default(8443) }}"
        state: stopped
        timeout: 120
      when: stopped_pods is changed and not ansible_check_mode

    - name: List its services
      command: systemctl list-unit-files --no-legend origin-*.service atomic-openshift-*.service
      changed_when: false
      check_mode: false
      register: node_units

    # The node's comes last: a run that is cut off before goes on here.
    - name: Stop and disable them
      service:
        name: "{{ item }}"
        state: stopped
        enabled: false
      loop: "{{ node_units.stdout | regex_findall('(?m)^\\S+') | sort }}"
      destructive: true
      undo: systemctl enable --now <service>
