# Recovers a control plane: etcd first, then the nodes.
#
# What has to be done is decided in code before anything changes; `rrecover diagnose` shows the decision
# and its reasons. This file only has the order of the steps. The decision is available as `cluster.etcd`
# and `cluster.kube`; a play with no hosts is skipped.
#
# A run works in rounds: after the plays, the cluster is checked again, until it matches the inventory. To
# finish an interrupted run, run it again.
#
#   repairs  units or files of hosts are broken              -> host-repairs.yml
#   start    members are only stopped                        -> 1
#   repair   etcd has quorum, but members are missing        -> 2, 4, 6, 7, 8, 9, 10
#   restore  quorum is lost, or a rollback was requested     -> 3, 4, 5, 7, 8, 9, 10
#            (if the members don't find a quorum together, the old data is put back, and one is restored alone)
#            (damaged files are salvaged first: salvage.yml)
#   join     etcd is healthy, but nodes are missing          -> 10
#
# On the screen, consecutive plays with the same `rr_phase` are one phase, which a play with `rr_same_phase` continues.
# After a play with `rr_brings_back`, the outage of what it names is over.
# The changes of a task with `rr_detail` are shown only with `-v`.
#
# Data is never deleted: it is moved to <data directory>.rrecover-<run>, or if the data directory is a mount
# point, to <data directory>/rrecover-<run>. Both are on the same disk.

- import_playbook: salvage.yml
- import_playbook: host-repairs.yml
- import_playbook: signing-requests.yml

# With `force-new-cluster`, a member removes all others at its next start. A static pod restarts when its manifest changes.
- name: Remove unsafe settings
  hosts: "{{ cluster.etcd.unsafe_settings | list }}"
  serial: 1
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Remove them from etcd's configuration
      etcd_service:
        state: restartable
        unit: "{{ cluster.layout[inventory_hostname].unit }}"

# 1. A stopped member has everything it needs. Starting it loses nothing.
- name: Start stopped etcd members
  hosts: "{{ cluster.etcd.start }}"
  gather_facts: false
  become: true
  vars:
    rr_phase: Start etcd
    rr_brings_back: etcd
  tasks:
    # Doesn't wait for the service: without quorum, etcd never reports that it has started.
    - name: Start etcd
      etcd_service:
        state: started
        unit: "{{ cluster.layout[inventory_hostname].unit }}"
        stacked: "{{ omit if cluster.etcd.operator else inventory_hostname in cluster.etcd.pods }}"

    # If there is no quorum by then, the next round finds out why and decides again.
    - name: Wait for quorum
      etcd_health:
        state: quorum
        deadline: 60
        fail_on_exit: true
      ignore_errors: true
      when: etcd_deployment_type | default('') not in ['embedded', 'server']

- import_playbook: k3s/start.yml
- import_playbook: k0s/start.yml
- import_playbook: microshift/start.yml

# 2. Every repair starts with a backup. The snapshot stays on the host, in /var/lib/rrecover/<run>, with a
#    copy in the run's directory on this machine. Servers that run etcd themselves take their own.
- name: Back up etcd first
  hosts: >-
    {{ [cluster.etcd.coordinator] if cluster.etcd.action == 'repair' and not cluster.etcd.embedded else [] }}
  gather_facts: false
  become: true
  vars:
    rr_phase: Back up etcd
  tasks:
    - name: Save a snapshot
      etcd_snapshot:
        source: live
        data_dir: "{{ cluster.layout[inventory_hostname].data_dir }}"
      timeout: 1800

# 3. Nothing is stopped until the snapshot is verified and a test restore has worked, next to the data. Step 5
#    moves its result into place.
- import_playbook: etcd-binaries.yml

- name: Back up the current data
  hosts: "{{ [cluster.etcd.survivor] if cluster.etcd.restore and cluster.etcd.survivor else [] }}"
  gather_facts: false
  become: true
  vars:
    rr_phase: Back up etcd
  tasks:
    # If you gave a snapshot, this one is only a precaution and may fail. But when a cluster with quorum is
    # rolled back, its current state must be saved first.
    - name: Save a snapshot of the current data
      etcd_snapshot:
        source: auto
        data_dir: "{{ cluster.etcd.restore.source_dir }}"
      timeout: 1800
      register: survivor
      ignore_errors: "{{ cluster.etcd.restore.snapshot is not none and not cluster.etcd.quorum.present }}"

    # etcd confirms a write once it is in the write-ahead log. Where that can't be used, the last writes are
    # lost, and only you can agree to that.
    - name: Stop if the last writes may be missing
      fail:
        msg: |-
          restoring this snapshot may lose the last changes before etcd stopped: {{ survivor.reason }}
          Nothing was restored or moved: etcd and its data are as they were.
          hint: if another etcd host may have newer data, bring it back online, then run the same command again
          hint: if this data is all there is: `-e rr_may_lack_writes=true`
      when:
        - cluster.etcd.restore.snapshot is none
        - survivor.may_lack_writes | default(false)
        - not rr_may_lack_writes | default(false) | bool

- import_playbook: microshift/directory.yml

- name: Test the restore before anything is stopped
  hosts: "{{ [cluster.etcd.restore.host] if cluster.etcd.restore else [] }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars:
    rr_phase: Back up etcd
    restore: "{{ cluster.etcd.restore }}"
    place: "{{ cluster.etcd.places[inventory_hostname] | default({}) }}"
    snapshot: >-
      /var/lib/rrecover/{{ run_id }}/etcd-snapshot{{ '-given' if restore.snapshot else '' }}.db
  tasks:
    - name: Upload the snapshot
      etcd_snapshot:
        source: file
        src: "{{ restore.snapshot.path }}"
        sha256: "{{ restore.snapshot.sha256 }}"
        # A copied database has none: that was agreed to.
        skip_hash_check: "{{ not restore.snapshot.has_digest }}"
      timeout: 1800
      when: restore.snapshot is not none

    - name: Restore it to a temporary directory
      etcd_restore:
        trial: true
        reuse: true
        snapshot: "{{ snapshot }}"
        data_dir: "{{ place.data_dir | default(restore.data_dir) }}"
        mount_point: "{{ place.mount_point | default(omit) }}"
        name: "{{ restore.name }}"
        peer_url: "{{ restore.peer_url }}"
        initial_cluster: "{{ restore.initial_cluster }}"
        token: "{{ restore.token }}"
        bump_revision: "{{ restore.bump_revision }}"
        tool: "{{ restore.tool }}"
        needs_free_bytes: "{{ restore.needs_free_bytes }}"
      timeout: 1800

# If all members start together, the outage lasts until the new ones have etcd. So empty hosts get it meanwhile.
- name: Start to copy etcd
  hosts: >-
    {{ cluster.etcd.joining | map(attribute='host') | list
       if cluster.etcd.restore and cluster.etcd.restore.at_once and cluster.etcd.programs_from else [] }}
  gather_facts: false
  become: true
  vars:
    rr_same_phase: true
    layout: "{{ cluster.layout[inventory_hostname] }}"
    peer: "{{ cluster.layout[cluster.etcd.programs_from] }}"
  tasks:
    - name: Start to copy etcd from an existing member
      peer_copy:
        from: "{{ cluster.etcd.programs_from }}"
        path: "{{ [peer.binaries.etcd, peer.binaries.etcdctl, peer.binaries.etcdutl] }}"
        optional: ["{{ peer.binaries.etcdutl }}"]
        background: true
      when:
        - peer.files | length > 0 and not peer.in_container and layout.files | length == 0
        - layout.architecture == peer.architecture
        - not (cluster.etcd.places[cluster.etcd.programs_from] | default({})).manifest_dir | default('', true)
      timeout: 600
      vars: {rr_detail: true}

# Where the distribution restores etcd itself, that is all: the steps up to 9 are for the others.
- import_playbook: openshift4/restore.yml
- import_playbook: k3s/members.yml
- import_playbook: k0s/members.yml

- import_playbook: rke1/forget-members.yml

# Members with wrong data whose votes the quorum needs can't be stopped while they are in the member list.
- name: Remove members that quorum still depends on
  hosts: "{{ [cluster.etcd.coordinator] if cluster.etcd.remove_first | default(false) else [] }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars:
    rr_about: etcd.dead
    rr_phase: Stop etcd
  tasks:
    - name: Remove the member while it still runs
      etcd_member:
        state: absent
        id: "{{ item.id }}"
        retries: "{{ etcd_retries | default(4) }}"
      loop: "{{ cluster.etcd.dead }}"
      loop_control:
        label: "{{ item.name }}"
      destructive: true
      undo: none; add its host again as a new member

# 4. From here on, services are stopped. A flapping member disturbs elections, and after a restore no old
#    member may run, or there would be two diverging clusters.
#
#    API servers keep running while etcd is down. They are restarted with it, because watches don't survive a
#    restore.
- name: Stop etcd where it must not run
  hosts: >-
    {{ [] if cluster.etcd.embedded else cluster.etcd.retire + ([cluster.etcd.restore.host] if cluster.etcd.restore else []) }}
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars:
    rr_phase: Stop etcd
    place: "{{ cluster.etcd.places[inventory_hostname] | default({}) }}"
  tasks:
    # The last check before the point of no return: with quorum, nothing is restored, unless you asked for a
    # rollback.
    - name: Confirm that etcd still has no quorum
      etcd_health:
        state: no_quorum
      when: cluster.etcd.restore is not none and not cluster.etcd.quorum.present

    - name: Stop and disable etcd
      etcd_service:
        state: stopped
        unit: "{{ cluster.layout[inventory_hostname].unit }}"
        stacked: "{{ omit if cluster.etcd.operator else inventory_hostname in cluster.etcd.pods }}"
        manifest_dir: "{{ place.manifest_dir | default(omit, true) }}"
        # Without quorum it has no request to finish.
        grace: "{{ 0 if cluster.etcd.restore and not cluster.etcd.quorum.present else omit }}"
        briefly: "{{ inventory_hostname in cluster.etcd.pods and inventory_hostname not in cluster.etcd.retire }}"
      destructive: true
      undo: systemctl enable --now {{ cluster.layout[inventory_hostname].unit }}, or put the manifest back from /var/lib/rrecover/stopped

    - name: Move the old data aside
      etcd_restore:
        state: aside
        data_dir: "{{ place.data_dir | default(cluster.layout[inventory_hostname].data_dir) }}"
        mount_point: "{{ place.mount_point | default(omit) }}"
      when: inventory_hostname in cluster.etcd.retire
      destructive: true
      undo: none; the old data is kept, but must not be moved back

- import_playbook: rke1/retire.yml
- import_playbook: microshift/certificates.yml

# 5. One member is restored from the snapshot. With a new token it is a new cluster, which rejects members of
#    the old one. The revision is raised, so that clients notice. `at_once`: the others get the same data in step 8,
#    and all start together.
- name: Restore one member
  hosts: "{{ [cluster.etcd.restore.host] if cluster.etcd.restore else [] }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars:
    rr_phase: Restore etcd
    restore: "{{ cluster.etcd.restore }}"
    place: "{{ cluster.etcd.places[inventory_hostname] | default({}) }}"
    snapshot: >-
      /var/lib/rrecover/{{ run_id }}/etcd-snapshot{{ '-given' if restore.snapshot else '' }}.db
  tasks:
    - name: Restore the snapshot, then swap it into place
      etcd_restore:
        reuse: true
        snapshot: "{{ snapshot }}"
        data_dir: "{{ place.data_dir | default(restore.data_dir) }}"
        mount_point: "{{ place.mount_point | default(omit) }}"
        name: "{{ restore.name }}"
        peer_url: "{{ restore.peer_url }}"
        initial_cluster: "{{ restore.initial_cluster }}"
        token: "{{ restore.token }}"
        bump_revision: "{{ restore.bump_revision }}"
        tool: "{{ restore.tool }}"
      timeout: 1800
      destructive: true
      undo: rrecover undo

    # etcd ignores these while it has data. kubeadm's manifest of a surviving member keeps them as they are, because
    # any edit makes it another pod.
    - name: Configure it as a single-member cluster
      etcd_config:
        shown_as: "{{ cluster.layout[inventory_hostname].members_file }}"
        set:
          ETCD_NAME: "{{ restore.name }}"
          ETCD_INITIAL_CLUSTER: "{{ restore.initial_cluster }}"
          ETCD_INITIAL_CLUSTER_STATE: existing
          ETCD_INITIAL_CLUSTER_TOKEN: "{{ restore.token }}"
      when:
        - not restore.at_once and etcd_deployment_type | default('') != 'server'
        - not (inventory_hostname in cluster.etcd.pods and inventory_hostname == cluster.etcd.survivor)
      vars: {rr_detail: true}

    - name: Start etcd
      etcd_service:
        state: started
        unit: "{{ cluster.layout[inventory_hostname].unit }}"
        stacked: "{{ omit if cluster.etcd.operator else inventory_hostname in cluster.etcd.pods }}"
        manifest_dir: "{{ place.manifest_dir | default(omit, true) }}"
        # As kubeadm/restart.yml does on the other hosts.
        restart_pods: >-
          {{ ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler']
             if inventory_hostname in cluster.etcd.stacked_hosts and inventory_hostname in cluster.kube.restart
                and cluster.kube.serves_first and not (cluster.kube.etcd_servers or cluster.kube.etcd_overrides) else omit }}
      when: not restore.at_once
      vars: {rr_detail: true}

- import_playbook: kubeadm/restart.yml

- name: Wait for the restored member
  hosts: "{{ [cluster.etcd.restore.host] if cluster.etcd.restore and not cluster.etcd.restore.at_once else [] }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars:
    rr_same_phase: true
    rr_brings_back: etcd
    restore: "{{ cluster.etcd.restore }}"
  tasks:
    # etcdctl that asks before that waits for seconds. Why it doesn't start is told by the next task.
    - name: Wait until it listens
      wait_for:
        host: "{{ restore.client_url | urlsplit('hostname') }}"
        port: "{{ restore.client_url | urlsplit('port') }}"
        timeout: 30
      failed_when: false
      when: not ansible_check_mode | default(false)

    # The snapshot includes alarms of the old members, and etcd would accept no writes.
    - name: Clear alarms of removed members
      etcd_member:
        state: disarmed
        deadline: 120

    # Old tools can't raise the revision, so with them there is no minimum.
    - name: Wait until it is the leader and accepts writes
      etcd_health:
        members: ["{{ restore.peer_url }}"]
        cluster_id_not: "{{ restore.cluster_id_before | default('', true) }}"
        min_revision: "{{ restore.revision_before if restore.bump_revision else 0 }}"
        write_probe: true
        deadline: 120

- name: Note that the salvaged data is in place
  hosts: "{{ [cluster.etcd.salvage.host] if cluster.etcd.salvage is defined else [] }}"
  gather_facts: false
  become: true
  vars:
    rr_same_phase: true
  tasks:
    - name: Remove the mark of the damaged files
      salvage:
        state: restored
      vars: {rr_detail: true}

# One member is a quorum, and learners don't change that. So the API comes back here, before the others are set up.
- import_playbook: kubeadm/api-servers.yml
  vars:
    before_members: true
    rr_phase: Restart the API servers

- import_playbook: check-software.yml
- import_playbook: stage.yml

# 6. Dead members are removed before new ones are added.
- import_playbook: remove-members.yml

# 7. Only for hosts that are gone for good, and exactly their six files (node1 is not node10), except those an
#    API server still uses. Kubespray's API servers use the first host's.
- name: Remove certificates of hosts that are gone
  hosts: "{{ cluster.etcd.converge if cluster.etcd.forget_certificates_of else [] }}"
  gather_facts: false
  become: true
  vars:
    rr_phase: Remove etcd members
  tasks:
    - name: Remove their certificates
      pki:
        action: forget
        hosts: "{{ cluster.etcd.forget_certificates_of }}"
        cert_dir: "{{ cluster.layout[inventory_hostname].cert_dir }}"
      destructive: true
      undo: copy them back from /var/lib/rrecover/<run>/pki

# 8. New members are prepared side by side. After a restore `at_once`, all start together; else they are added one at
#    a time, and each becomes a voter once it has caught up.
- import_playbook: grow-etcd.yml

# 9. Every member's settings list all members.
- import_playbook: settle-etcd.yml
- import_playbook: okd3/etcd-v2.yml

# 10. The API servers work again, if they didn't after step 5. New and reinstalled hosts in `kube_control_plane` join
#     as control planes, and all endpoints are updated.
- import_playbook: api-servers.yml
- import_playbook: kubeadm.yml
- import_playbook: join.yml
- import_playbook: api-proxies.yml
