# Moves the hosts of a cluster to new addresses, one at a time, while it keeps running.
#
#   rrecover play change-addresses -i inventory/mycluster
#
# First add the new addresses to the hosts, next to the old ones, and change the inventory (`ansible_host`, `ip`,
# `access_ip`). Then run this, remove the old addresses from the hosts, and run it again: a host's certificates name
# its old address for as long as the host has it.
#
# Replaced files are kept on their host, in `/var/lib/rrecover/RUN/replaced`.
- decide: change-addresses

# 0. Where the old addresses are gone already, etcd's members have lost each other: their data has the old ones. So these
#    come back on the loopback device, with ways to them, until all hosts have moved.
- name: Bring the cluster back at its old addresses
  hosts: "{{ cluster.kube.moved.stranded }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Add the old addresses and their routes
      shell: |
        has() { [ -n "$(ip -o address show to "$1")" ]; }
        {% for old, new in cluster.kube.moved.addresses.items() %}
        if has {{ new }}; then has {{ old }} || ip address add {{ old }} dev lo; own{{ 6 if ':' in old else 4 }}={{ old }}; fi
        {% endfor %}
        {% for old, new in cluster.kube.moved.addresses.items() %}
        has {{ new }} || ip route replace {{ old }} via {{ new }} ${own{{ 6 if ':' in old else 4 }}:+src "$own{{ 6 if ':' in old else 4 }}"}
        {% endfor %}
      undo: reboot the host

    - name: Start etcd
      etcd_service:
        state: started
        unit: "{{ cluster.layout[inventory_hostname].unit }}"
        stacked: "{{ inventory_hostname in cluster.etcd.pods }}"
      when: inventory_hostname in cluster.etcd.start

    - name: Wait for quorum
      etcd_health:
        state: quorum
        deadline: 120
      when: inventory_hostname in cluster.etcd.start

    # After repeated crashes it waits up to five minutes before it restarts a pod.
    - name: Restart the kubelet
      service:
        name: kubelet
        state: restarted
      when: inventory_hostname in cluster.kube.control_plane

    - name: Wait until the API server is ready
      static_pod:
        name: kube-apiserver
        state: current
        deadline: 300
      timeout: 700
      when: inventory_hostname in cluster.kube.control_plane

# 1. Whatever would stop a host later is found before anything has changed.
- name: Check every host
  hosts: "{{ cluster.kube.moved.hosts | list }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars:
    address: "{{ cluster.kube.moved.hosts[inventory_hostname] }}"
  tasks:
    - name: Check for its new address
      command: ip -o address show to {{ address }}
      register: found
      changed_when: false
      check_mode: false

    - name: Stop if it doesn't have it
      fail:
        msg: >-
          {{ inventory_hostname }} doesn't have the address {{ address }}: add it to the host, or correct `ip` in the
          inventory. Nothing was changed.
      when: found.stdout == ''

    - name: Test the change of its files
      host_addresses:
        addresses: "{{ cluster.kube.moved.addresses }}"
        ca_keys: "{{ cluster.kube.moved.ca_keys or omit }}"
      check_mode: true
      changed_when: false

    - name: Create the directory of this run's marks
      file:
        path: /var/lib/rrecover
        state: directory
        mode: "0700"

    - name: List its addresses
      command: hostname -I
      register: present
      changed_when: false
      check_mode: false

    # A host that has moved doesn't show its old address any more, and the next run needs it for the others.
    - name: Write down who moves
      copy:
        content: "{% for old, new in cluster.kube.moved.addresses | dictsort %}{{ old }} {{ new }}\n{% endfor %}"
        dest: /var/lib/rrecover/moved
        mode: "0600"

# 2. Each is healthy again before the next. The others reach it at its old address until it has moved.
- name: Move etcd members and control planes
  hosts: "{{ cluster.kube.moved.one_by_one }}"
  serial: 1
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars:
    layout: "{{ cluster.layout[inventory_hostname] }}"
    is_member: "{{ inventory_hostname in cluster.etcd.promised | map(attribute='host') }}"
    is_control_plane: "{{ inventory_hostname in cluster.kube.control_plane }}"
  tasks:
    - name: Change its files and certificates
      host_addresses:
        addresses: "{{ cluster.kube.moved.addresses }}"
        ca_keys: "{{ cluster.kube.moved.ca_keys or omit }}"
      register: rewritten

    # In one network with the old address, the new one is the second choice. Connections from the old one would hang when
    # that is taken off the host, and etcd would lose its quorum for minutes.
    - name: Let it connect from its new address
      shell: &connect |
        new={{ cluster.kube.moved.hosts[inventory_hostname] }}
        device=$(ip -o address show to "$new" secondary | awk '{ print $2; exit }')
        [ -n "$device" ] || exit 0
        ip route show dev "$device" | while read -r route; do
          case $route in
          *" src $new"*) continue ;;
          *" src "*) route=$(echo "$route" | sed "s/ src [^ ]*/ src $new/") ;;
          *) route="$route src $new" ;;
          esac
          # shellcheck disable=SC2086 # a route is a list of words
          ip route replace $route dev "$device" && echo "$route"
        done
      register: routes
      changed_when: routes.stdout != ''

    - name: Restart etcd
      systemd:
        name: "{{ item }}"
        state: restarted
        daemon_reload: true
      loop: >-
        {{ ([layout.unit] if is_member and rewritten.unread | intersect(layout.files + [layout.members_file]) else [])
           + (['etcd-events'] if 'etcd-events' in rewritten.etcd_units else []) }}

    - name: Wait until kubeadm's etcd runs with its new address
      static_pod:
        name: etcd
        state: current
        deadline: 300
      when: is_member and inventory_hostname in cluster.etcd.pods
      timeout: 700

    # etcd tells the other members.
    - name: Change the peer URL
      etcd_member:
        state: readdressed
        env_file: "{{ '/etc/etcd-events.env' if item == 'etcd-events' else omit }}"
      loop: "{{ ['etcd'] + (['etcd-events'] if etcd_events_cluster_enabled | default(false) | bool else []) }}"
      when: is_member
      timeout: 300

    - name: Wait until all members are healthy
      etcd_health:
        deadline: 120
      when: is_member

    # The kubelet still asks an API server that it knows: it ends a pod with an old manifest only then.
    - name: Wait until the API server runs with its new address
      static_pod:
        name: kube-apiserver
        state: current
        deadline: 300
      when: is_control_plane
      timeout: 700

    - name: Restart the kubelet
      service:
        name: kubelet
        state: restarted
      when: "'kubelet' in rewritten.services"

    - name: Let the controller manager and scheduler read their kubeconfigs
      static_pod:
        name: "{{ item }}"
        state: current
        deadline: 300
      loop: [kube-controller-manager, kube-scheduler]
      when: is_control_plane
      timeout: 700

    - name: Remove the restart mark
      file:
        path: /var/lib/rrecover/unread
        state: absent

# 3. Workers find the API servers through their proxies, which still know them at their old addresses.
- name: Move the other nodes
  hosts: "{{ cluster.kube.moved.hosts | list | difference(cluster.kube.moved.one_by_one) }}"
  serial: "10%"
  gather_facts: false
  become: true
  tasks:
    - name: Change its files
      host_addresses:
        addresses: "{{ cluster.kube.moved.addresses }}"
        ca_keys: "{{ cluster.kube.moved.ca_keys or omit }}"
      register: rewritten

    - name: Let it connect from its new address
      shell: *connect
      register: routes
      changed_when: routes.stdout != ''

    - name: Restart the kubelet
      service:
        name: kubelet
        state: restarted
      when: "'kubelet' in rewritten.services"

    - name: Remove the restart mark
      file:
        path: /var/lib/rrecover/unread
        state: absent

- import_playbook: parts/api-proxies.yml

# 4. What kubeadm, kube-proxy and the pod network keep in the cluster.
- name: Update the configuration in the cluster
  hosts: "{{ [cluster.kube.coordinator] if cluster.kube.coordinator else [] }}"
  gather_facts: false
  become: true
  vars: &assigned
    all: >-
      {{ cluster.kube.moved.hosts | list | map('extract', hostvars) | selectattr('present', 'defined')
         | map(attribute='present.stdout') | join(' ') | split }}
    still: "{{ all | intersect(cluster.kube.moved.addresses | list) }}"
  tasks:
    # What the system runs on a node's own network is restarted, too: it reads its host's address when it starts.
    - name: Change the objects that name an old address
      kube_addresses:
        moved: "{{ cluster.kube.moved.addresses }}"
        assigned: "{{ still }}"
      register: replaced
      until: replaced is success
      retries: 5
      timeout: 900

    - name: Name the objects that you have to change yourself
      debug:
        msg: "these still name an old address: {{ left | join(', ') }}"
      vars:
        left: "{{ replaced.left | default([]) + replaced.immutable | default([]) }}"
      when: left | length > 0

    # Until then the pod network uses the old addresses. One that is updated `OnDelete` fails here at once.
    - name: Wait until the DaemonSets have restarted their pods
      kubectl: >-
        rollout status --timeout=600s --request-timeout=0 --namespace {{ item.split(' ')[1].replace('/', ' daemonset/') }}
      loop: "{{ replaced.changes | default([]) | select('match', 'DaemonSet ') | list }}"
      changed_when: false
      ignore_errors: true
      timeout: 660

# 5. Certificates name a host's old address for as long as it has it.
- name: Take old addresses out of certificates
  hosts: "{{ cluster.kube.moved.hosts | list }}"
  gather_facts: false
  become: true
  vars: *assigned
  tasks:
    - name: Take off those that this run has added
      shell: |
        {% for old in cluster.kube.moved.addresses %}
        if [ -n "$(ip -o address show dev lo to {{ old }})" ]; then ip address del {{ old }} dev lo; echo taken off; fi
        ip route del {{ old }} 2>/dev/null
        {% endfor %}
        :
      register: taken_off
      changed_when: taken_off.stdout != ''

    - name: Change its certificates
      host_addresses:
        addresses: "{{ cluster.kube.moved.addresses }}"
        ca_keys: "{{ cluster.kube.moved.ca_keys or omit }}"
      when: not still

    - name: Remove the marks
      file:
        path: "/var/lib/rrecover/{{ item }}"
        state: absent
      loop: [unread, moved]
      when: not still and not cluster.kube.moved.left

    - name: Show what is left to do
      debug:
        msg: >-
          {{ still | join(', ') }} can be taken off the hosts now. Run this again right afterwards: it restarts the pod
          network, which may still use them, and takes them out of certificates.
      run_once: true
      when: still | length > 0
