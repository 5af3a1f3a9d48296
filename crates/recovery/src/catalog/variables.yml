# Every variable that a built-in playbook reads. Help, manual pages, completion, the check for misspelt `-e` variables
# and docs/reference/built-in-playbooks.md are made from this file; `make snapshots` updates that page.
#
# A group names the playbooks that read it. `probing` stands for every playbook that probes the cluster. The help only
# lists the names and defaults of a group with `inventory: true`. A variable without `default` is unset by default.

- title: Hosts to remove
  playbooks: [deprecate-master, deprecate-node, remove-etcd, remove-node, replace-control-plane, replace-etcd]
  variables:
    - name: node
      value: HOST,…
      required: true
      about: The hosts to remove, by inventory name or node name.
    - name: reset_nodes
      value: BOOLEAN
      default: "true"
      about: Remove Kubernetes and etcd from the host if it is reachable. etcd's data is moved aside.
    - name: allow_ungraceful_removal
      value: BOOLEAN
      default: "false"
      about: Remove a node even if it cannot be drained.
    - name: drain_grace_period
      value: SECONDS
      default: the pod's own, at most 300
      about: How long a pod may take to stop.
    - name: drain_timeout
      value: DURATION
      default: 360s
      about: How long one attempt to drain a node may take.
    - name: drain_retries
      value: N
      default: "3"
      about: How many times a failed drain is retried.
    - name: drain_retry_delay_seconds
      value: SECONDS
      default: "10"
      about: The pause between two attempts to drain.
    - name: flush_iptables
      value: BOOLEAN
      default: "false"
      about: Also remove the iptables chains of Kubernetes and its network plugins from a host that is reset.

- title: Endpoint
  playbooks: [set-endpoint, sync-etcd-endpoints]
  variables:
    - name: rr_endpoint
      value: HOST:PORT
      about: The address at which all nodes are to reach the API.

- title: Host to promote
  playbooks: [promote-first-control-plane]
  variables:
    - name: node
      value: HOST
      required: true
      about: The control plane that becomes the first control plane.

- title: Backup
  playbooks: [bootstrap-from-backup, restore-etcd-v2, restore-files]
  variables:
    - name: backup
      value: ID|latest|DIRECTORY
      required: true
      about: A backup in the store, which needs `--identity`, or the directory that `rrecover backup fetch --into` wrote. `--at` takes its place.

- title: Snapshot from a backup
  playbooks: [recover-control-plane, recover-single-node, restore-cluster-state]
  variables:
    - name: backup
      value: ID|latest|DIRECTORY
      about: Use this backup's snapshot instead of `etcd_snapshot`. A backup in the store needs `--identity`; `--at` selects a point in time.

- title: Another cluster's backup
  playbooks:
    [bootstrap-from-backup, recover-control-plane, recover-single-node, restore-cluster-state, restore-etcd-v2, restore-files]
  variables:
    - name: rr_other_cluster
      value: NAME
      about: Accept a backup of the cluster with this name, although no host has one of its CAs.

- title: Files to restore
  playbooks: [restore-files]
  variables:
    - name: files
      value: PATH,…
      default: all that the backup has for the host
      about: The files and directories to restore.
    - name: rr_repair
      value: PATH,…
      about: Files to restore although they differ from what their host last ran. Naming a file in `files` confirms it too, but naming its directory does not.

- title: Snapshot to roll back to
  playbooks: [restore-cluster-state]
  variables:
    - name: etcd_snapshot
      value: FILE
      required: true
      about: An etcd snapshot, or a `.zip` file with one, on this machine or at `HOST:/PATH`, where it may also be the data directory of a member that does not run.

- title: Data to recover from
  playbooks: [bootstrap-from-backup, recover-control-plane, recover-single-node]
  variables:
    - name: etcd_snapshot
      value: FILE
      about: A snapshot or a `.zip` file with one, on this machine or at `HOST:/PATH`, to restore instead of a surviving member's data or a fetched backup's snapshot.
    - name: etcd_events_snapshot
      value: FILE
      about: The same as `etcd_snapshot`, for the separate etcd for events.
    - name: rr_restore_from
      value: HOST
      default: the most advanced member
      about: Restore this host's data, even if another host has newer data or quorum.

- title: Repairs
  playbooks: [probing]
  variables:
    - name: rr_repair
      value: NAME,…
      about: Confirm repairs that `--yes` does not, such as `swap`, a webhook or a flag. `diagnose` or the refusal prints the name.

- title: Hosts that are off
  playbooks: [bootstrap-from-backup, recover-control-plane, recover-single-node, restore-cluster-state]
  variables:
    - name: rr_fence_confirmed
      value: HOST,…
      about: >-
        Confirm that these unreachable hosts are powered off, so that etcd may be restored without them. If one were
        still running, there would be two clusters.
    - name: trust_declared
      value: BOOLEAN
      default: "false"
      about: Replace hosts that are marked as broken even if their members are healthy.

- title: Salvaging a damaged datastore
  playbooks: [recover-control-plane, recover-single-node]
  variables:
    - name: rr_salvage_base
      value: FILE
      about: An older snapshot or copy of etcd's database on this machine, on which the write-ahead log is replayed.
    - name: rr_salvage_omit
      value: PREFIX,…
      about: Keys that a salvage with holes leaves out, such as an object that Kubernetes cannot read.

- title: Restoring etcd
  playbooks: [bootstrap-from-backup, recover-control-plane, recover-single-node, restore-cluster-state]
  variables:
    - name: rr_may_lack_writes
      value: BOOLEAN
      default: "false"
      about: Restore a member's data although the last writes before the failure may be missing from it.
    - name: rr_bump_revision
      value: N
      default: "1000000000"
      about: How much a restore raises etcd's revision, so that clients discard their caches.
    - name: etcd_snapshot_sha256
      value: DIGEST
      about: Refuse the snapshot unless the file has this SHA-256; for a `.zip` file, the snapshot in it.
    - name: etcd_snapshot_without_digest
      value: BOOLEAN
      default: "false"
      about: With `--yes`, accept a copied database file, which has no checksum, as the snapshot.

- title: Nodes to delete
  playbooks: [tidy-after-restore]
  variables:
    - name: rr_fence_confirmed
      value: HOST,…
      about: Confirm that the machines of these nodes are off, so that their Node objects are deleted.

- title: Certificate expiry
  playbooks: [check-certificates, recover-certificates]
  variables:
    - name: renew_before
      value: DAYS
      default: "30"
      about: A certificate is due for renewal if it expires within this many days.

- title: New etcd release
  playbooks: [update-etcd]
  variables:
    - name: etcd_programs
      value: DIRECTORY
      required: true
      about: A directory on this machine with `etcd`, `etcdctl` and `etcdutl`, such as an unpacked release archive.

- title: Signing elsewhere
  playbooks:
    [add-control-plane, bootstrap-from-backup, grow-etcd, recover-control-plane, recover-single-node,
     replace-control-plane, replace-etcd, restore-cluster-state]
  variables:
    - name: etcd_signing_dir
      value: DIRECTORY
      about: >-
        If no host has the key of etcd's CA: write signing requests to this directory on this machine, and read the
        signed certificates from it in the next run.

- title: Installing nodes
  playbooks: &joining
    [add-control-plane, bootstrap-from-backup, recover-control-plane, recover-single-node, replace-control-plane,
     restore-cluster-state, scale]
  variables:
    - name: kube_signing_dir
      value: DIRECTORY
      about: >-
        In kubeadm's external CA mode: write the signing requests of new control planes to this directory on this
        machine, and read the signed certificates from it in the next run.
    - name: node_bootstrap
      value: FILE
      about: Install new nodes with this playbook of yours, instead of copying from an existing node.
    - name: node_images
      value: needed|all
      default: needed
      about: Which container images a new node gets from an existing one; `all` includes those of workloads.

- title: Confirmation
  playbooks: [probing]
  variables:
    - name: skip_confirmation
      value: BOOLEAN
      default: "false"
      about: Kubespray's name for `--yes`. In an inventory, it confirms only the removal of a node.

- title: New nodes
  inventory: true
  playbooks: *joining
  variables:
    - {name: node_labels, value: MAPPING, about: The labels of a new node.}
    - {name: node_taints, value: LIST, about: The taints of a new node.}
    - name: loadbalancer_apiserver
      value: MAPPING
      about: An external load balancer for the API servers. If it is set, nodes get no API proxy by default.
    - name: loadbalancer_apiserver_localhost
      value: BOOLEAN
      default: true without `loadbalancer_apiserver`
      about: Whether a new worker gets a local API proxy if there is none to copy.
    - {name: loadbalancer_apiserver_type, value: nginx|haproxy, default: nginx, about: The kind of API proxy.}
    - {name: loadbalancer_apiserver_port, value: PORT, default: "`kube_apiserver_port`", about: The API proxy's port.}
    - {name: loadbalancer_apiserver_healthcheck_port, value: PORT, default: "8081", about: The API proxy's health check port.}
    - {name: nginx_image_repo, value: IMAGE, default: docker.io/library/nginx, about: The image of nginx.}
    - {name: nginx_image_tag, value: TAG, default: 1.28-alpine, about: The nginx image's tag.}
    - {name: haproxy_image_repo, value: IMAGE, default: docker.io/library/haproxy, about: The image of HAProxy.}
    - {name: haproxy_image_tag, value: TAG, default: 3.2-alpine, about: The HAProxy image's tag.}

- title: Deleting Node objects
  inventory: true
  playbooks:
    [add-control-plane, bootstrap-from-backup, deprecate-master, deprecate-node, recover-control-plane,
     recover-single-node, remove-etcd, remove-node, replace-control-plane, replace-etcd, restore-cluster-state, scale]
  variables:
    - {name: delete_node_retries, value: N, default: "10", about: How many times a failed deletion is retried.}
    - {name: delete_node_delay_seconds, value: SECONDS, default: "3", about: The pause between two attempts.}

- title: Changing etcd's membership
  inventory: true
  playbooks:
    [add-control-plane, bootstrap-from-backup, deprecate-master, deprecate-node, grow-etcd, recover-control-plane,
     recover-single-node, remove-etcd, remove-node, replace-control-plane, replace-etcd, restore-cluster-state]
  variables:
    - {name: etcd_retries, value: N, default: "4", about: How many times a failed change of the member list is retried.}

- title: Issuing etcd certificates
  inventory: true
  playbooks:
    [add-control-plane, bootstrap-from-backup, grow-etcd, recover-certificates, recover-control-plane,
     recover-single-node, replace-control-plane, replace-etcd, restore-cluster-state]
  variables:
    - {name: certificates_duration, value: DAYS, default: "36500", about: How long new certificates are valid.}
    - {name: etcd_certificates, value: LIST, default: as on the other hosts, about: The kinds of certificate that an etcd host gets.}
    - name: etcd_owner
      value: USER
      default: the user of etcd's unit, else `etcd`
      about: The owner of etcd's certificates and data.

- title: Addresses and names
  inventory: true
  playbooks: [probing]
  variables:
    - {name: ip, value: ADDRESS, default: "the address found on the host, or `ansible_host`", about: The address that a host's services listen on.}
    - {name: access_ip, value: ADDRESS, default: "`ip`", about: The address at which other hosts reach it.}
    - {name: ip6, value: ADDRESS, about: The same as `ip` for IPv6.}
    - {name: access_ip6, value: ADDRESS, default: "`ip6`", about: The same as `access_ip` for IPv6.}
    - {name: ipv4_stack, value: BOOLEAN, default: "true", about: Whether the cluster uses IPv4.}
    - {name: ipv6_stack, value: BOOLEAN, default: "false", about: Whether the cluster also uses IPv6.}
    - {name: enable_dual_stack_networks, value: BOOLEAN, default: "false", about: The older name of `ipv6_stack`.}
    - {name: kube_override_hostname, value: NAME, default: the host's name, about: The name of a host's node.}
    - {name: kube_apiserver_address, value: ADDRESS, default: "`ip`", about: The address of kubeadm's etcd member.}
    - {name: kube_apiserver_port, value: PORT, default: "6443", about: The port of the API servers.}
    - name: etcd_member_name
      value: NAME
      default: "`etcd1`, `etcd2`, … in the order of the group"
      about: The name of a host's member. With kubeadm's etcd, it is always the node's name.
    - {name: etcd_access_address, value: ADDRESS, default: "`access_ip`", about: The address of a host's member.}
    - {name: etcd_client_url, value: URL, default: "`https://ADDRESS:2379`", about: The member's client URL.}
    - {name: etcd_peer_url, value: URL, default: "`https://ADDRESS:2380`", about: The member's peer URL.}

- title: Warnings
  inventory: true
  playbooks: [probing]
  variables:
    - {name: rr_acknowledged, value: "CODE,…", about: The warnings that `diagnose` no longer counts. It prints each code in brackets.}

- title: Host layout
  inventory: true
  playbooks: [probing, check-certificates, maintain-etcd, restore-etcd-v2, restore-files, update-etcd]
  variables:
    - name: etcd_deployment_type
      value: host|docker|kubeadm
      default: as found on the host
      about: How etcd runs.
    - {name: etcd_unit, value: NAME, default: etcd, about: etcd's systemd unit.}
    - {name: etcd_env_file, value: PATH, default: /etc/etcd.env, about: etcd's environment file.}
    - {name: etcd_data_dir, value: PATH, default: /var/lib/etcd, about: etcd's data directory.}
    - {name: etcd_cert_dir, value: PATH, default: /etc/ssl/etcd/ssl, about: etcd's certificates.}
    - {name: bin_dir, value: PATH, default: /usr/local/bin, about: The binaries of etcd and Kubernetes.}
    - {name: kube_config_dir, value: PATH, default: /etc/kubernetes, about: The configuration of Kubernetes.}
    - {name: kube_manifest_dir, value: PATH, default: /etc/kubernetes/manifests, about: The static pod manifests.}
    - {name: kube_cert_dir, value: PATH, default: /etc/kubernetes/ssl, about: The certificates of Kubernetes.}

- title: Separate etcd for events
  inventory: true
  playbooks: [probing, update-etcd]
  variables:
    - name: etcd_events_cluster_enabled
      value: BOOLEAN
      default: "false"
      about: Whether the etcd hosts run a second etcd for Kubernetes events.
    - {name: etcd_events_data_dir, value: PATH, default: /var/lib/etcd-events, about: The data directory of that etcd.}
    - {name: etcd_events_access_address, value: ADDRESS, default: "`access_ip`", about: The address of a host's member.}
    - {name: etcd_events_client_url, value: URL, default: "`https://ADDRESS:2383`", about: The member's client URL.}
    - {name: etcd_events_peer_url, value: URL, default: "`https://ADDRESS:2382`", about: The member's peer URL.}

- title: Other distributions
  inventory: true
  playbooks: [probing]
  variables:
    - {name: api_port, value: PORT, default: "6443", about: "k3s: the port at which a server joins."}
    - {name: rke_state_file, value: FILE, default: next to `cluster.yml`, about: "RKE 1: the state file."}
    - {name: openshift_master_api_port, value: PORT, default: "8443", about: "OKD 3: the port of the API servers."}
    - name: etcd_ca_files
      value: LIST
      default: openshift-ansible's
      about: "OKD 3: the files of etcd's CA that every member gets, relative to `etcd_cert_dir`."
    - name: etcd_initial_cluster_state
      value: new|existing
      default: new
      about: "OKD 3: the value that openshift-ansible writes into etcd's configuration."
    - {name: etcd_initial_cluster_token, value: TEXT, default: etcd-cluster-1, about: "OKD 3: the cluster token that it writes."}
