# Changes the members of k0s's etcd. Its controllers start etcd, issue its certificates and add its members, so each change
# is made with k0s's own commands. Its hosts have no etcdctl.

# Nothing is stopped before that.
- name: Prepare a new k0s cluster
  hosts: "{{ [cluster.etcd.embedded.reset] if cluster.distribution == 'k0s' and cluster.etcd.embedded and cluster.etcd.embedded.reset else [] }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  environment:
    PATH: /usr/local/bin:/usr/bin:/bin
  vars:
    rr_phase: Back up etcd
    me: "{{ cluster.etcd.promised | selectattr('host', 'equalto', inventory_hostname) | first }}"
  tasks:
    # It lists members only with a quorum.
    - name: Check that etcd still has no quorum
      command: timeout 5 k0s etcd member-list
      register: listed
      changed_when: false
      failed_when: listed.rc == 0
      when: not cluster.etcd.quorum.present

    - name: Upload the snapshot
      etcd_snapshot:
        source: file
        src: "{{ cluster.etcd.embedded.snapshot }}"
        revision: "{{ cluster.etcd.embedded.revision | default(omit) }}"
      timeout: 1800
      when: cluster.etcd.embedded.snapshot is not none

    - name: Restore it to a temporary directory
      etcd_restore:
        trial: true
        tool: k0s
        snapshot: /var/lib/rrecover/{{ run_id }}/etcd-snapshot-given.db
        data_dir: "{{ etcd_data_dir }}"
        name: "{{ me.name }}"
        peer_url: "{{ me.peer_url }}"
        token: embedded-rr-{{ run_id }}
      timeout: 1800
      when: cluster.etcd.embedded.snapshot is not none

- name: Back up k0s, then remove members that are lost
  hosts: >-
    {{ [cluster.etcd.coordinator]
       if cluster.distribution == 'k0s' and cluster.etcd.coordinator
       and (cluster.etcd.action in ['repair', 'remove'] or (cluster.etcd.action == 'restore' and cluster.etcd.quorum.present)) else [] }}
  gather_facts: false
  become: true
  any_errors_fatal: true
  environment:
    PATH: /usr/local/bin:/usr/bin:/bin
  vars:
    rr_about: etcd.dead
  tasks:
    - name: Create a directory for it
      file:
        path: /var/lib/rrecover/{{ run_id }}
        state: directory
        mode: "0700"

    - name: Save etcd, certificates and configuration
      command: k0s backup --save-path /var/lib/rrecover/{{ run_id }}
      timeout: 1800
      # The controller may not work with the data that is replaced. A restore also keeps the data directory.
      ignore_errors: "{{ cluster.etcd.action == 'restore' }}"

    # A member that has only just come makes etcd refuse that for some seconds.
    - name: Remove members that are lost
      command: k0s etcd leave --peer-address {{ item.peer_urls | first | urlsplit('hostname') }}
      loop: "{{ cluster.etcd.dead }}"
      loop_control:
        label: "{{ item.name }}"
      register: deleted
      until: deleted is success
      retries: 5
      delay: 3
      destructive: true
      undo: none; its controller joins again when it starts without data

# Old members would go on beside a new cluster. Pods keep running.
- name: Stop k0s controllers that must not run
  hosts: "{{ cluster.etcd.retire if cluster.distribution == 'k0s' else [] }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars:
    rr_phase: Stop etcd
  tasks:
    - name: Stop and disable the controller
      etcd_service:
        state: stopped
        unit: k0scontroller
      destructive: true
      undo: systemctl enable --now k0scontroller

    - name: Move etcd's old data aside
      etcd_restore:
        state: aside
        data_dir: "{{ etcd_data_dir }}"
      destructive: true
      undo: none; the old data is kept, but must not be moved back

- name: Make one controller a new cluster
  hosts: "{{ [cluster.etcd.embedded.reset] if cluster.distribution == 'k0s' and cluster.etcd.embedded and cluster.etcd.embedded.reset else [] }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  environment:
    PATH: /usr/local/bin:/usr/bin:/bin
  vars:
    rr_phase: Restore etcd
    rr_brings_back: etcd
    me: "{{ cluster.etcd.promised | selectattr('host', 'equalto', inventory_hostname) | first }}"
  tasks:
    - name: Give it other data
      block:
        - name: Stop the controller
          service:
            name: k0scontroller
            state: stopped
          destructive: true
          undo: systemctl start k0scontroller

        # From a snapshot, or from the host's own data.
        - name: Make a member, then swap it into place
          etcd_restore:
            tool: k0s
            snapshot: >-
              {{ '/var/lib/rrecover/' ~ run_id ~ '/etcd-snapshot-given.db' if cluster.etcd.embedded.snapshot
                 else cluster.etcd.embedded.aside or etcd_data_dir }}
            data_dir: "{{ etcd_data_dir }}"
            name: "{{ me.name }}"
            peer_url: "{{ me.peer_url }}"
            token: embedded-rr-{{ run_id }}
          timeout: 1800
          destructive: true
          undo: rrecover undo
      # Whatever went wrong, it goes on with the data that it has. Without any, it would begin an empty cluster.
      always:
        - name: Start the controller
          shell: ls {{ etcd_data_dir }}/member/snap/db && systemctl enable k0scontroller && systemctl restart k0scontroller

    - name: Wait for etcd
      command: timeout 5 k0s etcd member-list
      register: listed
      until: listed is success
      retries: 120
      delay: 1
      changed_when: false

- name: Let the other k0s controllers join
  hosts: "{{ cluster.etcd.embedded.join if cluster.distribution == 'k0s' and cluster.etcd.embedded else [] }}"
  serial: 1
  gather_facts: false
  become: true
  any_errors_fatal: true
  environment:
    PATH: /usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
  vars:
    rr_phase: Set up etcd members
    members: "{{ cluster.etcd.promised | items2dict(key_name='host', value_name='peer_url') }}"
    near: "{{ members[cluster.etcd.coordinator] | urlsplit('hostname') }}"
    me: "{{ members[inventory_hostname] | urlsplit('hostname') }}"
  tasks:
    - name: Check whether it has k0s
      command: systemctl cat k0scontroller
      register: service
      failed_when: false
      changed_when: false
      check_mode: false

    # A new host becomes what k0sctl would make of it: a controller like the one that it joins, with its own address.
    - name: Install k0s on a new host
      when: service.rc != 0
      block:
        - name: Create a directory for its configuration
          file:
            path: /etc/k0s
            state: directory

        - name: Copy k0s and its configuration
          peer_copy:
            from: "{{ cluster.etcd.coordinator }}"
            path: "{{ item }}"
            optional: true
          loop: [/usr/local/bin/k0s, /etc/k0s/k0s.yaml]
          timeout: 600

        - name: Set its own address
          shell: >-
            [ ! -e /etc/k0s/k0s.yaml ] || sed -i -E
            "s/^( *(address|peerAddress): *[\"']?){{ near | regex_escape }}([\"' ]|$)/\\1{{ me }}\\3/" /etc/k0s/k0s.yaml

        - name: See how the other controller is started
          slurp:
            src: /etc/systemd/system/k0scontroller.service
          delegate_to: "{{ cluster.etcd.coordinator }}"
          register: its_unit

        - name: Install the controller
          command: >-
            k0s install controller {{ its_unit.content | b64decode | regex_findall('(?m)^ExecStart=[^ ]* controller(.*)')
            | join(' ') | regex_replace(' --token-file=[^ ]*', '') }}

    # Its API server may have only just started.
    - name: Get a token
      command: k0s token create --role controller --expiry 1h
      delegate_to: "{{ cluster.etcd.coordinator }}"
      register: token
      until: token is success
      retries: 60
      delay: 2
      no_log: true

    - name: Copy it
      copy:
        content: "{{ token.stdout }}"
        dest: /var/lib/rrecover/k0s-token
        mode: "0600"
      no_log: true

    - name: Start the controller without data
      embedded_etcd:
        state: joined
        unit: k0scontroller
        token_file: /var/lib/rrecover/k0s-token
      timeout: 900

    - name: Start it at boot
      service:
        name: k0scontroller
        enabled: true

    - name: Remove the token
      file:
        path: /var/lib/rrecover/k0s-token
        state: absent
