# Recovers an etcd that the servers of k3s or RKE2 run themselves. They issue its certificates and keep the list of its
# members, so each change is made by the server or by deleting a node.

# The last check before servers are stopped, and what is needed afterwards.
- name: Prepare the reset of a server
  hosts: "{{ [cluster.etcd.embedded.reset] if cluster.distribution in ['k3s', 'rke2'] and cluster.etcd.embedded and cluster.etcd.embedded.reset else [] }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars:
    rr_phase: Back up etcd
  tasks:
    - name: Check that etcd still has no quorum
      uri:
        url: http://127.0.0.1:2381/health
      register: health
      failed_when: health.status | default(-1) == 200
      when: not cluster.etcd.quorum.present

    - name: Upload the snapshot
      etcd_snapshot:
        source: file
        src: "{{ cluster.etcd.embedded.snapshot }}"
        revision: "{{ cluster.etcd.embedded.revision | default(omit) }}"
        # A copied database has no digest: that was agreed to.
        skip_hash_check: true
      timeout: 1800
      when: cluster.etcd.embedded.snapshot is not none

# With a quorum, a snapshot is the way back. The server keeps it in its own place.
- name: Back up the embedded etcd first
  hosts: >-
    {{ [cluster.etcd.coordinator]
       if cluster.distribution in ['k3s', 'rke2'] and cluster.etcd.embedded
       and (cluster.etcd.quorum.present or not cluster.etcd.embedded.reset)
       and cluster.etcd.embedded.completes_reset is undefined else [] }}
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars:
    rr_phase: Back up etcd
    data_dir: "{{ cluster.layout[inventory_hostname].data_dir }}"
  tasks:
    # The member of an RKE2 server is healthy even while the server is stopped, but the server takes the snapshot.
    - name: Start the server if it is stopped
      service:
        name: "{{ etcd_unit }}"
        state: started
      when: cluster.distribution == 'rke2' and not cluster.etcd.embedded.reset
      timeout: 1500

    # The command reads the server's default configuration file, but not its unit.
    - name: Save a snapshot
      command: >-
        {{ etcd_unit | default('k3s') | regex_replace('-server$', '') }} etcd-snapshot save --name rrecover-{{ run_id }}
        {{- ' --data-dir ' ~ data_dir | dirname | dirname | dirname | quote if data_dir is search('/server/db/etcd$') else '' }}
      environment:
        PATH: /usr/local/bin:/usr/bin:/bin:/opt/bin:/opt/rke2/bin
      timeout: 1800
      # The server may not work with the data that is replaced. A reset also keeps the data directory.
      ignore_errors: "{{ cluster.etcd.embedded.reset is not none }}"

# Old members would go on beside a new cluster. Workloads keep running. One that leaves is stopped after its member is
# removed: of two, the other alone would have no quorum to do that.
- name: Stop servers that must not run
  hosts: >-
    {{ cluster.etcd.retire
       if cluster.distribution in ['k3s', 'rke2'] and cluster.etcd.embedded and cluster.etcd.action != 'remove' else [] }}
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars:
    rr_phase: Stop etcd
  tasks:
    - name: Stop and disable the server
      etcd_service:
        state: stopped
        unit: "{{ etcd_unit | default('k3s') }}"
      destructive: true
      undo: systemctl enable --now {{ cluster.layout[inventory_hostname].unit }}

    - name: Keep it from starting without data
      embedded_etcd:
        state: held
        data_dir: "{{ cluster.layout[inventory_hostname].data_dir }}"
      vars: {rr_detail: true}

    - name: Move etcd's old data aside
      etcd_restore:
        state: aside
        data_dir: "{{ cluster.layout[inventory_hostname].data_dir }}"
      destructive: true
      undo: none; the old data is kept, but must not be moved back

# Their API servers would keep objects in their caches that the new cluster does not have.
- name: Stop the servers without etcd
  hosts: >-
    {{ cluster.etcd.embedded.without_etcd | default([])
       if cluster.distribution in ['k3s', 'rke2'] and cluster.etcd.embedded and cluster.etcd.embedded.reset else [] }}
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars:
    rr_phase: Stop etcd
  tasks:
    - name: Stop the server and its API server
      etcd_service:
        state: stopped
        unit: "{{ etcd_unit }}"
      destructive: true
      undo: systemctl enable --now {{ etcd_unit }}

- name: Make one server a new cluster
  hosts: "{{ [cluster.etcd.embedded.reset] if cluster.distribution in ['k3s', 'rke2'] and cluster.etcd.embedded and cluster.etcd.embedded.reset else [] }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars:
    rr_phase: Restore etcd
    rr_brings_back: etcd
  tasks:
    - name: Reset its etcd
      embedded_etcd:
        state: reset
        data_dir: "{{ cluster.layout[inventory_hostname].data_dir }}"
        aside: "{{ cluster.etcd.embedded.aside or '' }}"
        snapshot: "{{ '/var/lib/rrecover/' ~ run_id ~ '/etcd-snapshot-given.db' if cluster.etcd.embedded.snapshot else '' }}"
      timeout: 2700
      destructive: true
      undo: rrecover undo

    # It says that it has started once its API server is ready.
    - name: Start the server
      service:
        name: "{{ etcd_unit | default('k3s') }}"
        state: started
        enabled: true
      timeout: "{{ 1500 if cluster.distribution == 'rke2' else 600 }}"

# At each start, they ask the server in their configuration, which may be lost. They may have the only API servers.
- name: Start the servers without etcd
  hosts: >-
    {{ cluster.etcd.embedded.without_etcd | default([])
       if cluster.distribution in ['k3s', 'rke2'] and cluster.etcd.embedded
       and (cluster.etcd.embedded.reset or cluster.etcd.embedded.completes_reset is defined) else [] }}
  gather_facts: false
  become: true
  vars:
    rr_same_phase: true
    near: "{{ cluster.etcd.promised | selectattr('host', 'equalto', cluster.etcd.coordinator) | first }}"
  tasks:
    # A start that is under way may be asking the lost server.
    - name: Stop the server unless it is ready
      shell: systemctl is-active --quiet {{ etcd_unit | quote }} || systemctl stop {{ etcd_unit | quote }}
      when: cluster.etcd.embedded.completes_reset is defined
      ignore_errors: true
      timeout: 300

    # After an interrupted reset, a failure is left to the next round, which also adds the other members.
    - name: Start the server again
      embedded_etcd:
        state: joined
        data_dir: "{{ cluster.layout[cluster.etcd.coordinator].data_dir }}"
        server: &supervisor "{{ near.client_url | regex_replace(':[0-9]+$', '') }}:{{ 9345 if etcd_unit | default('k3s') == 'rke2-server' else api_port | default(6443) }}"
      ignore_errors: "{{ cluster.etcd.embedded.completes_reset is defined }}"
      timeout: 1800

    - name: Start it at boot
      service:
        name: "{{ etcd_unit }}"
        enabled: true

# Their kubelets watch from revisions that the new cluster may not have reached. The recovery does not depend on them.
- name: Restart the agents after the reset
  hosts: "{{ cluster.etcd.embedded.agents | default([]) if cluster.etcd.embedded else [] }}"
  gather_facts: false
  become: true
  ignore_unreachable: true
  vars:
    rr_same_phase: true
  tasks:
    - name: Restart the agent if it runs
      command: systemctl try-restart --no-block {{ cluster.distribution }}-agent
      ignore_errors: true
      timeout: 60

# A server may exit once its member is removed. Restarted by systemd, it would join again, and quorum might depend on it
# when it is stopped.
- name: Keep leaving servers from joining again
  hosts: >-
    {{ cluster.etcd.retire
       if cluster.distribution in ['k3s', 'rke2'] and cluster.etcd.embedded and cluster.etcd.action == 'remove' else [] }}
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars:
    rr_phase: Remove etcd members
    drop_in: /run/systemd/system/{{ cluster.layout[inventory_hostname].unit }}.service.d/rrecover.conf
  tasks:
    - name: Turn off automatic restarts of the server
      shell: |
        set -e
        mkdir -p {{ drop_in | dirname | quote }}
        printf '%s\n' '[Service]' Restart=no >{{ drop_in | quote }}
        systemctl daemon-reload
      vars: {rr_detail: true}

# The servers remove the member of a node that has their annotation, or that is deleted. A node whose containers may still
# run is deleted later.
- name: Remove members that are lost
  hosts: "{{ [cluster.etcd.coordinator] if cluster.distribution in ['k3s', 'rke2'] and cluster.etcd.embedded and cluster.etcd.dead else [] }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars:
    rr_about: etcd.dead
    rr_phase: Remove etcd members
    prefix: etcd.{{ cluster.distribution }}.cattle.io
    leaving: >-
      {{ cluster.kube.remove | selectattr('registered') | selectattr('host', 'in', cluster.etcd.retire)
         | selectattr('host', 'in', cluster.etcd.dead | map(attribute='host') | list) | list }}
  tasks:
    - name: Ask for the removal of its member
      kube_node:
        name: "{{ item.node }}"
        state: present
        annotations: "{{ {prefix ~ '/remove': 'true'} }}"
      loop: "{{ leaving }}"
      loop_control:
        label: "{{ item.node }}"
      destructive: true
      undo: none; its server joins again when it starts without data

    - name: Wait until the member is removed
      kube_node:
        name: "{{ item.node }}"
        state: looked_up
      loop: "{{ leaving }}"
      loop_control:
        label: "{{ item.node }}"
      register: asked
      until: prefix ~ '/removed-node-name' in asked.annotations | default({})
      retries: 90
      delay: 2
      when: not ansible_check_mode

    # A member is called as its node, with some digits behind it.
    - name: Delete its node
      kube_node:
        name: "{{ item.name | regex_replace('-[^-]+$', '') }}"
        state: absent
      loop: "{{ cluster.etcd.dead | rejectattr('host', 'in', leaving | map(attribute='host') | list) | list }}"
      loop_control:
        label: "{{ item.name }}"
      timeout: 300
      destructive: true
      undo: none; its server joins again when it starts without data

# It begins as a learner, and the leader makes it a voter.
- name: Let the other servers join
  hosts: "{{ cluster.etcd.embedded.join if cluster.distribution in ['k3s', 'rke2'] and cluster.etcd.embedded else [] }}"
  serial: 1
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars:
    rr_phase: Set up etcd members
    near: "{{ cluster.etcd.promised | selectattr('host', 'equalto', cluster.etcd.coordinator) | first }}"
    me: "{{ cluster.etcd.promised | selectattr('host', 'equalto', inventory_hostname) | first }}"
    server: "{{ etcd_unit | default('k3s') | regex_replace('-server$', '') }}"
    unit: "{{ etcd_unit | default('k3s') }}"
    # A new host gets the configuration of the server that it joins, and with it the data directory.
    own_data: "{{ cluster.layout[inventory_hostname].data_dir }}"
    near_data: "{{ cluster.layout[cluster.etcd.coordinator].data_dir }}"
    # As long as it is there, the host has only a part of the configuration.
    mark: /var/lib/rrecover/installing
    config: "{{ cluster.etcd.embedded.config | default('/etc/rancher/' ~ server ~ '/config.yaml') }}"
  tasks:
    # A package of RKE2 brings a unit and no configuration. With its defaults, it would replace the cluster's network plugin.
    - name: Check whether it has a server
      shell: |
        systemctl cat {{ unit }} >/dev/null && [ ! -e {{ mark }} ] || exit 1
        [ {{ server }} = k3s ] || [ -d {{ own_data | dirname | dirname }}/tls ] || ls {{ config | quote }}*
      register: service
      failed_when: false
      changed_when: false
      check_mode: false

    # A new host becomes what the installer would make of it: a server like the one that it joins, with its own address.
    - name: Install the server on a new host
      when: service.rc != 0
      block:
        - name: List the files of the server that it joins
          server_files:
            unit: "{{ unit }}"
          delegate_to: "{{ cluster.etcd.coordinator }}"
          register: listed

        - name: Mark the host as being installed
          shell: mkdir -p -m 0700 {{ mark | dirname }} && touch {{ mark }}

        - name: Copy the server, its configuration and its token
          peer_copy:
            from: "{{ cluster.etcd.coordinator }}"
            path: "{{ item }}"
          loop: "{{ listed.files }}"
          timeout: 1800

        # Unlike `replace`, `sed` accepts a file in any encoding.
        - name: Set its own address and name
          shell: |
            set -e
            for file in {{ listed.files | select('search', '^' ~ config | regex_escape ~ '|/systemd/|/etc/(default|sysconfig)/') | map('quote') | join(' ') }}; do
              sed -i -E -e 's/(^|[^0-9.]){{ theirs | regex_escape }}([^0-9.]|$)/\1{{ mine }}\2/g' \
                -e "/--node-name' *.\$/{n;s/'[^']*'/'{{ inventory_hostname | lower }}'/;}" \
                -e "s/((node-name|_NODE_NAME)[\"']?[:= ] *[\"']?)[A-Za-z0-9.-]+/\1{{ inventory_hostname | lower }}/" "$file"
            done
            for file in {{ listed.files | select('match', '/etc/sysctl.d/') | map('quote') | join(' ') }}; do
              sysctl -q -e -p "$file" || :
            done
            systemctl daemon-reload
            rm {{ mark }}
          vars:
            theirs: "{{ near.peer_url | urlsplit('hostname') }}"
            mine: "{{ me.peer_url | urlsplit('hostname') }}"

    - name: Start the server without data
      embedded_etcd:
        state: joined
        data_dir: "{{ own_data if service.rc == 0 else near_data }}"
        server: *supervisor
      timeout: 1800

    - name: Start it at boot
      service:
        name: "{{ etcd_unit | default('k3s') }}"
        enabled: true
