# OpenShift 4 has scripts for this. Its operator then adds the other members, as soon as their hosts run.
- name: Check OpenShift's scripts and the backup
  hosts: >-
    {{ [cluster.etcd.by_installer.host] + cluster.etcd.by_installer.stop if cluster.etcd.by_installer | default(none) else [] }}
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars:
    snapshot: "{{ cluster.etcd.by_installer.snapshot or '' }}"
    # The other half of a backup that OpenShift's cluster-backup.sh makes. In one of ours it is among the files.
    resources: >-
      {{ snapshot | regex_replace('snapshot_([^/]*)\.db$', 'static_kuberesources_\g<1>.tar.gz')
         | regex_replace('\.etcd\.db$', '.files.tar') }}
    ours: "{{ resources is match('.*\\.files\\.tar$') }}"
    restores: "{{ inventory_hostname == cluster.etcd.by_installer.host }}"
    script: "/usr/local/bin/{{ ('cluster-restore' if snapshot else 'quorum-restore') if restores else 'disable-etcd' }}.sh"
    uploaded: /var/lib/rrecover/{{ run_id }}/openshift
  tasks:
    - name: Stop if half of the backup is missing
      fail:
        msg: >-
          {{ snapshot }} is one of two files that `cluster-backup.sh` writes: put the static_kuberesources file of the
          same time beside it. Nothing was changed.
      when: snapshot != '' and (resources == snapshot or resources is not exists)

    - name: Check that the host has the script
      stat:
        path: "{{ script }}"
      register: found

    - name: Stop if it has none
      fail:
        msg: >-
          This version of OpenShift has no {{ script }} on {{ inventory_hostname }}.
          {{ '' if snapshot else 'It can only restore a backup: `-e etcd_snapshot=FILE`. ' }}Nothing was changed.
      when: not found.stat.exists

    # A member that was started without quorum answers nobody. OpenShift's script needs only its data directory.
    - name: Save a snapshot of the current state
      etcd_snapshot:
        source: live
      timeout: 1800
      when: restores
      ignore_errors: "{{ not cluster.etcd.quorum.present }}"
      register: precaution

    - name: Keep a copy of its data instead
      shell: |
        set -e
        umask 077
        kept=/var/lib/rrecover/{{ run_id }}/etcd-member
        mkdir -p "${kept%/*}"
        [ ! -d "$kept" ] || exit 0
        rm -rf "$kept.part"
        cp -a --reflink=auto {{ cluster.layout[inventory_hostname].data_dir | quote }}/member "$kept.part"
        mv "$kept.part" "$kept"
      timeout: 1800
      when: precaution is failed and snapshot == ''

    - name: Upload the backup
      when: restores and snapshot != ''
      block:
        - name: Create its directory
          file:
            path: "{{ uploaded }}"
            state: directory
            mode: "0700"

        - name: Copy both files
          copy:
            src: "{{ item | realpath }}"
            dest: "{{ uploaded }}/"
            mode: "0600"
          loop: ["{{ snapshot }}", "{{ resources }}"]
          timeout: 1800

        - name: Give both the names that OpenShift's script looks for
          shell: |
            set -e
            tar -xf '{{ resources | basename }}' var/lib/rrecover/openshift
            mv var/lib/rrecover/openshift/static_kuberesources_* .
            mv '{{ snapshot | basename }}' snapshot_restored.db
            rm -r var '{{ resources | basename }}'
          args:
            chdir: "{{ uploaded }}"
          when: ours

# Old members would go on beside a restored backup.
- name: Stop etcd on the other OpenShift hosts
  hosts: "{{ cluster.etcd.by_installer.stop if cluster.etcd.by_installer | default(none) else [] }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars:
    rr_phase: Stop etcd
  tasks:
    - name: Move its pod away and wait until it has stopped
      command: /usr/local/bin/disable-etcd.sh
      timeout: 600
      destructive: true
      undo: mv /home/core/assets/manifests-stopped/etcd-pod.yaml /etc/kubernetes/manifests/

- name: Let OpenShift restore etcd
  hosts: "{{ [cluster.etcd.by_installer.host] if cluster.etcd.by_installer | default(none) else [] }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars:
    rr_phase: Restore etcd
    rr_brings_back: etcd
    with_backup: "{{ cluster.etcd.by_installer.snapshot is not none }}"
    settled: oc adm wait-for-stable-cluster --minimum-stable-period=1m --timeout=20m
    recovery:
      KUBECONFIG: /etc/kubernetes/static-pod-resources/kube-apiserver-certs/secrets/node-kubeconfigs/localhost-recovery.kubeconfig
  tasks:
    - name: Restore etcd on this host
      command: >-
        /usr/local/bin/{{ 'cluster-restore.sh /var/lib/rrecover/' ~ run_id ~ '/openshift' if with_backup else 'quorum-restore.sh' }}
      timeout: 900
      destructive: true
      undo: none; what was there before is in /var/lib/rrecover/<run>

    # The operator may have added others by now.
    - name: Wait until etcd has quorum
      etcd_health:
        state: quorum
        deadline: 900

    # Kubelets may have renewed their certificates since the backup.
    - name: Restart the kubelets
      service:
        name: kubelet
        state: restarted
      delegate_to: "{{ item }}"
      loop: "{{ [inventory_hostname] + cluster.etcd.by_installer.stop }}"
      when: cluster.kube.nodes | length > 0

    - name: Approve certificate requests from nodes in the inventory
      kube_csr:
        nodes: "{{ cluster.kube.nodes }}"
      register: approved
      until: approved is success
      retries: 60
      delay: 5
      when: cluster.kube.nodes | length > 0

    - name: Wait until the operators have settled
      block:
        - name: Wait for the operators
          command: "{{ settled }}"
          environment: "{{ recovery }}"
          timeout: 1500
          changed_when: false
      # An operator may have missed that etcd is another one.
      rescue:
        - name: Have them roll out their pods again, one after the other
          shell: >-
            oc patch {{ item }} cluster --type=merge
            --patch '{"spec": {"forceRedeploymentReason": "rrecover-{{ run_id }}"}}' && {{ settled }}
          environment: "{{ recovery }}"
          loop: [etcd, kubeapiserver, kubecontrollermanager, kubescheduler]
          timeout: 1500
