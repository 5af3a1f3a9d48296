# Hosts of k3s and RKE2 have no etcdctl. If there is no quorum by then, the next round finds out why.
- name: Wait for the started servers
  hosts: "{{ cluster.etcd.start if cluster.distribution in ['k3s', 'rke2'] else [] }}"
  gather_facts: false
  become: true
  vars:
    rr_phase: Start etcd
    rr_brings_back: etcd
    has_pods: "{{ cluster.distribution == 'rke2' }}"
  tasks:
    # A server reports its start once its API is ready. RKE2 first imports its images, and then starts the kubelet that
    # runs etcd. From there on, it may be waiting for quorum.
    - name: Wait until the server has started or exited
      shell: |
        shown() { systemctl show {{ cluster.layout[inventory_hostname].unit | quote }} --property="$1"; }
        restarts=$(shown NRestarts)
        for _ in $(seq {{ 900 if has_pods else 60 }}); do
          case $(shown SubState) in *=running) exit 0 ;; *=failed) exit 1 ;; esac
          [ "$(shown NRestarts)" = "$restarts" ] || exit 1
          {{ 'grep -qsx kubelet /proc/[0-9]*/comm && exit 0; ' if has_pods else '' }}sleep 1
        done
        exit 1
      register: server_start
      changed_when: false
      failed_when: false
      timeout: 1200

    - name: Wait for quorum
      uri:
        url: http://127.0.0.1:2381/health
      register: health
      until: health is success
      retries: "{{ 120 if has_pods else 60 }}"
      delay: 1
      ignore_errors: true
      when: not ansible_check_mode | default(false) and server_start.rc == 0

    # Its pod of etcd may have been running all along, so quorum does not show that the server is ready.
    - name: Wait until the server is ready
      command: timeout 400 systemctl start {{ cluster.layout[inventory_hostname].unit | quote }}
      changed_when: false
      ignore_errors: true
      timeout: 600
      when: has_pods and health.status | default(-1) == 200
