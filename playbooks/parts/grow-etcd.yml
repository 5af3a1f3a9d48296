# With `etcd_deployment_type: docker`, etcd's program is a script that starts its container.
- name: Prepare Docker for new etcd members
  hosts: "{{ cluster.etcd.joining | map(attribute='host') | list if cluster.etcd.image | default(none) else [] }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars:
    rr_phase: Set up etcd members
  tasks:
    - name: Copy Docker from an existing member
      kube_install:
        from: "{{ cluster.etcd.programs_from }}"
        node: "{{ inventory_hostname }}"
        docker: true
      register: installed
      timeout: 1800

    # Also for units that a run has copied that was cut off.
    - name: Reload systemd
      systemd:
        daemon_reload: true

    - name: Start Docker
      service:
        name: "{{ item }}"
        state: started
        enabled: true
      loop: "{{ installed.services }}"

    - name: Copy etcd's image
      container_images:
        from: "{{ cluster.etcd.programs_from }}"
        client: docker
        images: ["{{ cluster.etcd.image }}"]
      timeout: 600

- import_playbook: okd3/static-pods.yml

- import_playbook: install.yml
  vars:
    is_node: false
    copied_images: []
    rr_phase: Set up etcd members

# New members get all that they need side by side, before etcd's membership changes.
- name: Prepare new etcd members
  hosts: "{{ cluster.etcd.joining | map(attribute='host') | list }}"
  gather_facts: false
  become: true
  vars: &member
    me: "{{ cluster.etcd.joining | selectattr('host', 'equalto', inventory_hostname) | first }}"
    layout: "{{ cluster.layout[inventory_hostname] }}"
    peer: "{{ cluster.layout[cluster.etcd.programs_from or inventory_hostname] }}"
    unit: "{{ layout.unit }}"
    is_pod: "{{ inventory_hostname in cluster.etcd.pods }}"
    # RKE's container and the manifest of a control plane are there, with their certificates.
    installs: "{{ etcd_deployment_type | default('') != 'container' and inventory_hostname not in cluster.etcd.stacked_hosts }}"
    owner: "{{ 'root' if is_pod else etcd_owner | default(peer.user or 'etcd') }}"
    record: "/var/lib/rrecover/joined{{ '' if etcd_unit | default('etcd') == 'etcd' else '-' ~ etcd_unit }}"
    place: "{{ cluster.etcd.places[inventory_hostname] | default({}) }}"
    data_dir: "{{ place.data_dir | default(layout.data_dir) }}"
    at_once: "{{ cluster.etcd.restore is not none and cluster.etcd.restore.at_once }}"
    members_file: "{{ 'etcd.yaml' if is_pod else (layout if layout.files else peer).members_file }}"
    started: "{{ member.started | default(false) }}"
    pods: "{{ (cluster.etcd.places[cluster.etcd.programs_from] | default({})).manifest_dir | default('', true) }}"
    rr_phase: Set up etcd members
  tasks:
    - name: Prepare
      block:
        - name: Check whether it is already a member
          etcd_member:
            state: looked_up
            peer_url: "{{ me.peer_url }}"
          delegate_to: "{{ cluster.etcd.coordinator }}"
          register: member
          when: not at_once

        # If an earlier run was interrupted after etcd started, the member only has to catch up.
        - name: Stop the old etcd
          etcd_service:
            state: stopped
            unit: "{{ unit }}"
            stacked: "{{ is_pod }}"
          when: not started
          destructive: true
          undo: systemctl enable --now {{ unit }}, or put the manifest back from /var/lib/rrecover/stopped

        - name: Install it
          when: installs
          block:
            # A host of another architecture has its own.
            - name: Copy etcd from an existing member
              peer_copy:
                from: "{{ cluster.etcd.programs_from }}"
                path: "{{ ([] if peer.in_container else [peer.binaries.etcd]) + [peer.binaries.etcdctl, peer.binaries.etcdutl] }}"
                optional: ["{{ peer.binaries.etcdutl }}"]
              when:
                - not pods and inventory_hostname != cluster.etcd.programs_from
                - layout.architecture == peer.architecture
                - not started
              timeout: 600
              vars: {rr_detail: true}

            - name: Check for the etcd user
              command: id {{ owner | quote }}
              register: user
              failed_when: false
              changed_when: false

            - name: Create the etcd user
              command: >-
                useradd --system --no-create-home --home-dir {{ layout.data_dir | quote }}
                --shell /usr/sbin/nologin {{ owner | quote }}
              when: user.rc != 0
              vars: {rr_detail: true}

            - name: Write its unit and configuration
              etcd_config:
                shown_as: "{{ members_file }}"
                stacked: "{{ is_pod or omit }}"
                like: "{{ cluster.etcd.coordinator }}"
                name: "{{ me.name }}"
                peer_url: "{{ me.peer_url }}"
                client_url: "{{ me.client_url }}"
                listen_address: "{{ ip | default(omit) }}"
                set:
                  ETCD_NAME: "{{ me.name }}"
                  ETCD_INITIAL_ADVERTISE_PEER_URLS: "{{ me.peer_url }}"
                  ETCD_ADVERTISE_CLIENT_URLS: "{{ me.client_url }}"
              when: not started
              vars: {rr_detail: true}

            - name: Issue its certificates
              pki:
                action: issue
                ca_host: "{{ cluster.etcd.ca_host or omit }}"
                ca_key: "{{ cluster.etcd.ca_key or omit }}"
                like: "{{ cluster.etcd.coordinator }}"
                signing_dir: "{{ etcd_signing_dir | default(omit) }}"
                addresses: ["{{ me.peer_url }}", "{{ me.client_url }}"]
                kinds: "{{ etcd_certificates | default(omit) }}"
                cert_dir: "{{ layout.cert_dir }}"
                days: "{{ certificates_duration | default(365 if is_pod else 36500) }}"
                owner: "{{ owner }}"
              when: "'https:' in me.peer_url ~ me.client_url"
              vars: {rr_detail: true}

            # If the other members have it, or the host that this one replaces had it.
            - name: Copy the CA key
              ca_key:
                from: "{{ cluster.etcd.ca_key_copies[inventory_hostname] }}"
              when: inventory_hostname in cluster.etcd.ca_key_copies and etcd_ca_files is not defined
              vars: {rr_detail: true}

            # Its unit may run it as a user who cannot create them.
            - name: Create its directories
              shell: |
                for directory in {{ ([data_dir] + ([peer.wal_dir | dirname] if peer.wal_dir else [])) | map('quote') | join(' ') }}; do
                  [ ! -d "$directory" ] || continue
                  (umask 022 && mkdir -p "${directory%/*}") && install -d -o {{ owner | quote }} -m 0700 "$directory" || exit
                  restorecon "$directory" 2>/dev/null || :
                done
              when: not started
              vars: {rr_detail: true}

        # After its configuration, which says where its write-ahead log is.
        - name: Move old data aside
          etcd_restore:
            state: aside
            data_dir: "{{ data_dir }}"
            mount_point: "{{ place.mount_point | default(omit) }}"
          when: not started
          destructive: true
          undo: none; the old data is kept, but must not be moved back

        - name: Give its data directory to the etcd user
          file:
            path: "{{ data_dir }}"
            state: directory
            owner: "{{ owner }}"
            mode: "0700"
          when:
            - installs
            - not started and not ansible_check_mode | default(false)
          vars: {rr_detail: true}

        # Facts outlive a round.
        - name: Forget why it could not join before
          set_fact:
            unprepared: ""
          when: unprepared is defined

      # Others can join all the same, so it is told when its turn comes.
      rescue:
        - name: Record why it cannot join
          set_fact:
            unprepared: "{{ ansible_failed_result.msg | default('see above') }}"

# All members of a restored cluster start together: none waits for another, and there is quorum at once. Where there
# is none, all is put back as it was, and the run goes on with one member.
- name: Start all members at once
  hosts: >-
    {{ cluster.etcd.promised | map(attribute='host') | list
       if cluster.etcd.restore is not none and cluster.etcd.restore.at_once else [] }}
  gather_facts: false
  become: true
  vars:
    <<: *member
    rr_brings_back: etcd
    me: "{{ cluster.etcd.promised | selectattr('host', 'equalto', inventory_hostname) | first }}"
    restore: "{{ cluster.etcd.restore }}"
    snapshot: /var/lib/rrecover/{{ run_id }}/etcd-snapshot{{ '-given' if restore.snapshot else '' }}.db
  tasks:
    - name: Start together
      block:
        - name: Stop if it could not be prepared
          fail:
            msg: "{{ unprepared }}"
          when: unprepared | default('') != ''

        - name: Copy the snapshot
          etcd_snapshot:
            source: proved
            given: "{{ restore.snapshot is not none }}"
            src: "{{ restore.snapshot.path if restore.snapshot else hostvars[restore.host].survivor.local_path }}"
            sha256: "{{ restore.snapshot.sha256 if restore.snapshot else hostvars[restore.host].survivor.sha256 }}"
          timeout: 1800
          when: inventory_hostname != restore.host and not ansible_check_mode | default(false)

        - name: Restore the snapshot, then put it into place
          etcd_restore:
            snapshot: "{{ snapshot }}"
            data_dir: "{{ data_dir }}"
            mount_point: "{{ place.mount_point | default(omit) }}"
            name: "{{ me.name }}"
            peer_url: "{{ me.peer_url }}"
            initial_cluster: "{{ restore.initial_cluster }}"
            token: "{{ restore.token }}"
            bump_revision: "{{ restore.bump_revision }}"
            tool: "{{ restore.tool }}"
            follows: true
          timeout: 1800
          when: inventory_hostname != restore.host
          destructive: true
          undo: rrecover undo

        - name: Note that it can start
          set_fact:
            has_data: true

        - name: Stop if too few can start
          fail:
            msg: only {{ able | length }} of {{ cluster.etcd.promised | length }} members can start
          when: able | length < cluster.etcd.promised_quorum
          vars:
            able: >-
              {{ cluster.etcd.promised | map(attribute='host') | map('extract', hostvars)
                 | selectattr('has_data', 'defined') | list }}

        # So a later run knows that it is healthy, even if the inventory still lists it as broken.
        - name: Record that this run makes it a member
          copy:
            content: "{{ run_id }} {{ me.peer_url }}\n"
            dest: "{{ record }}"
            mode: "0600"
          when: inventory_hostname != restore.host
          vars: {rr_detail: true}

        - name: Start etcd
          etcd_service:
            state: started
            unit: "{{ unit }}"

        # Reading a large database takes its time.
        - name: Wait for quorum
          etcd_health:
            state: quorum
            polls: 1
            deadline: "{{ 60 + (restore.needs_free_bytes / 100000000) | int }}"

      rescue:
        - name: Stop etcd again
          etcd_service:
            state: stopped
            unit: "{{ unit }}"
          destructive: true
          undo: none; the run restores one member next

        - name: Put the old data back
          etcd_restore:
            state: undone
            data_dir: "{{ data_dir }}"
            mount_point: "{{ place.mount_point | default(omit) }}"
            token: "{{ restore.token }}"
          destructive: true
          undo: none; the run restores one member next

        - name: Remove the record
          file:
            path: "{{ record }}"
            state: absent
          when: inventory_hostname != restore.host

        - name: Report why it did not start with the others
          fail:
            msg: "{{ inventory_hostname }} did not start with the others: {{ ansible_failed_result.msg }}"

    - name: Write the new cluster's token
      etcd_config:
        shown_as: "{{ members_file }}"
        set:
          ETCD_INITIAL_CLUSTER_TOKEN: "{{ restore.token }}"

    # The snapshot includes alarms of the old members, and etcd would accept no writes.
    - name: Clear alarms of removed members
      etcd_member:
        state: disarmed
        deadline: 120
      when: inventory_hostname == restore.host

    # Old tools can't raise the revision, so with them there is no minimum.
    - name: Wait until all are healthy and accept writes
      etcd_health:
        members: "{{ cluster.etcd.promised | map(attribute='peer_url') | list }}"
        cluster_id_not: "{{ restore.cluster_id_before | default('', true) }}"
        min_revision: "{{ restore.revision_before if restore.bump_revision else 0 }}"
        write_probe: true
        # A host that has failed will not start, and the next round replaces its member.
        deadline: "{{ 120 if ansible_play_hosts | length == cluster.etcd.promised | length else 1 }}"
      when: inventory_hostname == restore.host

# One at a time. A new member joins as a learner, without a vote, and becomes a voter once it has caught up.
- name: Add an etcd member
  hosts: >-
    {{ cluster.etcd.joining | map(attribute='host') | list
       if cluster.etcd.restore is none or not cluster.etcd.restore.at_once else [] }}
  serial: 1
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars: *member
  tasks:
    - name: Stop if it could not be prepared
      fail:
        msg: "{{ inventory_hostname }} can't join etcd: {{ unprepared }}"
      when: unprepared | default('') != ''

    # An unreachable member still counts towards quorum, so this is checked before it is added.
    - name: Check that members and this host reach each other
      etcd_address:
        peer_url: "{{ me.peer_url }}"
        listen_address: "{{ ip | default(omit) }}"
        coordinator: "{{ cluster.etcd.coordinator }}"
        members: "{{ cluster.etcd.promised }}"
        stacked: "{{ is_pod or omit }}"
      when: not started

    - name: Join
      block:
        # So a later run knows that it is healthy, even if the inventory still lists it as broken.
        - name: Record that this run makes it a member
          copy:
            content: "{{ run_id }} {{ me.peer_url }}\n"
            dest: "{{ record }}"
            mode: "0600"
          when: not started
          vars: {rr_detail: true}

        - name: Add it to the member list
          etcd_member:
            state: present
            name: "{{ me.name }}"
            peer_url: "{{ me.peer_url }}"
            learner: "{{ me.learner }}"
            retries: "{{ etcd_retries | default(4) }}"
          delegate_to: "{{ cluster.etcd.coordinator }}"
          register: added
          destructive: true
          undo: etcdctl member remove <its id>

        # It must match the member list exactly, or etcd refuses to start.
        - name: Configure the initial cluster
          etcd_config:
            shown_as: "{{ members_file }}"
            set:
              ETCD_INITIAL_CLUSTER: "{{ added.initial_cluster }}"
              ETCD_INITIAL_CLUSTER_STATE: existing
          when: not started
          vars: {rr_detail: true}

        - name: Start etcd
          etcd_service:
            state: started
            unit: "{{ unit }}"
            stacked: "{{ is_pod }}"
          vars: {rr_detail: true}

        - name: Wait until it has caught up, then make it a voter
          etcd_member:
            state: promoted
            peer_url: "{{ me.peer_url }}"
            host: "{{ inventory_hostname }}"
            retries: "{{ etcd_retries | default(4) }}"
          delegate_to: "{{ cluster.etcd.coordinator }}"
          vars: {rr_detail: true}

        - name: Wait until all members are healthy
          etcd_health:
            deadline: 120
          delegate_to: "{{ cluster.etcd.coordinator }}"

      # A member that doesn't come up only weakens the cluster.
      rescue:
        - name: Remove it from the member list again
          etcd_member:
            state: withdrawn
            name: "{{ me.name }}"
            peer_url: "{{ me.peer_url }}"
          delegate_to: "{{ cluster.etcd.coordinator }}"
          register: back
          destructive: true
          undo: none; the next run adds it again

        - name: Stop etcd on its host
          etcd_service:
            state: stopped
            unit: "{{ unit }}"
            stacked: "{{ is_pod }}"
          when: back.withdrawn
          destructive: true
          undo: none; the next run starts it again

        - name: Move its incomplete data aside
          etcd_restore:
            state: aside
            data_dir: "{{ data_dir }}"
            mount_point: "{{ place.mount_point | default(omit) }}"
          when: back.withdrawn
          destructive: true
          undo: none; the next run copies the data from the other members again

        - name: Remove the record
          file:
            path: "{{ record }}"
            state: absent
          when: back.withdrawn

        - name: Report why it did not join
          fail:
            msg: >-
              {{ inventory_hostname }} did not join etcd: {{ ansible_failed_result.msg }}.
              {{ 'It was removed again, and the other members are not affected. Fix that, then run the same command again'
                 if back.withdrawn else 'It was not removed: ' ~ back.msg }}
