# Rebuilds a cluster from a backup after every control plane is lost: etcd, certificates and configuration.
#
#   rrecover play bootstrap-from-backup -i inventory/mycluster --at latest --identity backup.key
#   rrecover play bootstrap-from-backup -i inventory/mycluster -e backup=latest --identity backup.key
#
# One of the new hosts must have the name of an old one and takes its place: etcd is restored on it from the backup's
# snapshot, and the other new hosts join it. Workers reconnect by themselves. Never power an old control plane on
# again: it would be a second cluster.
#
# A host of the group `lb` that has no load balancer is rebuilt too, also while the rest of the cluster works.
#
# On OpenShift 4, the first new machine needs the cluster's version of its operating system, and nothing else. Once it
# runs, install the others as usual; then run `recover-control-plane`.
#
# On OpenShift 3, each new host must have the name of an old one, and takes its place.
- decide: bootstrap-from-backup

- name: Rebuild the hosts from the backup
  hosts: "{{ cluster.rebuild | map(attribute='host') | list }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars:
    rr_phase: Rebuild from the backup
    me: "{{ cluster.rebuild | selectattr('host', 'equalto', inventory_hostname) | first }}"
  tasks:
    - name: Check that the binaries can be installed or copied
      kube_install:
        archive: "{{ item }}"
        trial: true
      loop: "{{ me.programs }}"
      timeout: 1800

    - name: Create rrecover's directory
      file:
        path: /var/lib/rrecover
        state: directory
        mode: "0700"
      vars: {rr_detail: true}

    # What is half made is not taken for a control plane that works.
    - name: Mark the host as being rebuilt
      copy:
        content: "{{ run_id }}\n"
        dest: /var/lib/rrecover/rebuilding
        mode: "0600"

    - name: Install the packages that the host's sources have
      kube_install:
        archive: "{{ item }}"
      loop: "{{ me.programs }}"
      register: installed
      timeout: 1800

    - name: Name what is not as in the backup
      debug:
        msg: "{{ installed.results | map(attribute='notes') | flatten | join('; ') }}"
      when: installed.results | map(attribute='notes') | flatten | length > 0

    # The kubelet of a package retries until it has a configuration, and would then start an empty etcd.
    - name: Stop a kubelet that is installed
      shell: "! systemctl cat kubelet >/dev/null 2>&1 || systemctl stop kubelet"
      when: inventory_hostname in cluster.etcd.pods
      vars: {rr_detail: true}

    # OpenShift 4's machines have an image for a system: nobody can write there, and nobody needs to.
    - name: Check whether its system is an image
      stat:
        path: /run/ostree-booted
      register: image

    # They may be of another host. Older backups have its settings among them: this host's own come after them.
    - name: Restore the binaries
      restore_files:
        src: "{{ item }}"
        except: "{{ ['/var/lib/kubelet', '/var/lib/rrecover/parts', cluster.layout[inventory_hostname].kubernetes.config_dir.value] + (['/usr/bin', '/usr/lib', '/usr/libexec', '/usr/sbin'] if image.stat.exists else []) }}"
      loop: "{{ me.programs }}"
      register: brought
      timeout: 1800

    # Where names are looked up is a matter of the new host's own network.
    - name: Restore certificates, configuration and manifests
      restore_files:
        src: "{{ me.files }}"
        addresses: "{{ me.addresses }}"
        ca_keys: "{{ me.ca_keys or omit }}"
        except: [/etc/resolv.conf]
      register: configuration
      destructive: true
      undo: copy the files back from /var/lib/rrecover/<run>/replaced
      timeout: 600

- import_playbook: parts/rke1/containers.yml

- name: Start the rebuilt hosts
  hosts: "{{ cluster.rebuild | map(attribute='host') | list }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars:
    rr_phase: Rebuild from the backup
    me: "{{ cluster.rebuild | selectattr('host', 'equalto', inventory_hostname) | first }}"
    units: "{{ brought.results | map(attribute='units') | flatten | unique }}"
    image_client: "{{ 'docker' if 'docker.service' in units else 'skopeo' if 'crio.service' in units else 'ctr' }}"
  tasks:
    # A kubelet that found the manifest would start an empty etcd.
    - name: Keep etcd from starting without its data
      etcd_service:
        state: stopped
        unit: "{{ cluster.layout[inventory_hostname].unit }}"
        stacked: "{{ inventory_hostname in cluster.etcd.pods }}"
      when: not me.balancer

    - name: Reload systemd
      systemd:
        daemon_reload: true

    # What a kernel does not know it leaves out.
    - name: Apply kernel modules and sysctl settings
      shell: systemctl restart systemd-modules-load; sysctl --system
      failed_when: false

    - name: Trust the restored CA certificates
      shell: update-ca-certificates || update-ca-trust extract
      failed_when: false
      when: me.kubelet

    # Its socket belongs to a group that the package makes.
    - name: Create the group of Docker
      group:
        name: docker
        system: true
      when: "'docker.service' in units"

    - name: Enable the container runtime's sockets
      systemd:
        name: "{{ item }}"
        enabled: true
      loop: "{{ installed.results | map(attribute='sockets') | flatten | unique }}"
      when: me.kubelet and not ansible_check_mode

    # A package starts it with the default configuration.
    - name: Start the container runtime
      service:
        name: "{{ item }}"
        state: "{{ 'started' if image.stat.exists else 'restarted' }}"
        enabled: true
      # In this order: each needs those before it.
      loop: "{{ ['containerd.service', 'crio.service', 'docker.service', 'cri-docker.service', 'cri-dockerd.service'] | intersect(units) }}"
      when: me.kubelet

    # Events are kept for an hour, so no backup has them. But no API server is ready without their etcd.
    - name: Configure the etcd for events as a single-member cluster
      etcd_config:
        env_file: /etc/etcd-events.env
        set:
          ETCD_INITIAL_CLUSTER: "{{ me.events.member_name }}={{ me.events.peer_url }}"
          ETCD_INITIAL_CLUSTER_STATE: new
          ETCD_NAME: "{{ me.events.member_name }}"
      when: me.events is not none

    - name: Start the etcd for events
      etcd_service:
        state: started
        unit: etcd-events
      when: me.events is not none

    - name: Load the control plane images
      container_images:
        archive: "{{ item }}"
        client: "{{ image_client }}"
      loop: "{{ me.images }}"
      timeout: 1800

    # The restore takes etcd's binaries from it.
    - name: Pull etcd's image if the backup lacks it
      container_images:
        from: "{{ inventory_hostname }}"
        images: ["{{ me.etcd_image }}"]
        client: "{{ image_client }}"
      when: me.etcd_image is not none
      # The host may have the binaries. If it does not, the next round says so.
      ignore_errors: true
      timeout: 600

    # The kubelet, and the hosts that join, may reach the API only through it.
    - name: Start the endpoint
      api_endpoint:
        state: started
        units: "{{ installed.results | map(attribute='balancers') | flatten + installed.results | map(attribute='holders') | flatten }}"
      when: me.node or me.balancer
      # The data comes back without it. The verification then names the clients that are cut off.
      ignore_errors: true
      timeout: 300

    - name: Start the kubelet
      service:
        name: kubelet
        state: started
        enabled: true
      when: me.kubelet

    - name: Start the timer that renews certificates
      service:
        name: k8s-certs-renew.timer
        state: started
        enabled: true
      when: "'k8s-certs-renew.service' in configuration.units"
      ignore_errors: true

- import_playbook: parts/okd3/services.yml

- name: Finish the rebuild
  hosts: "{{ cluster.rebuild | map(attribute='host') | list }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars:
    rr_phase: Rebuild from the backup
  tasks:
    - name: Remove the marks
      file:
        path: "/var/lib/rrecover/{{ item }}"
        state: absent
      loop: [unread, rebuilding]

# With one control plane that only lacks its etcd it is a recovery like any other.
- import_playbook: parts/recover.yml
