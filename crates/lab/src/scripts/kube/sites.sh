# shellcheck shell=sh
# The sites: documented ways to configure a kubeadm cluster. Each is a function `site_NAME`, which runs on every node
# while its kubelet and runtime are stopped. Sites combine if they are applied in this order. Follows site-functions.sh.
: inputs "${address-} ${api-} ${disk-} ${host-} ${saved-} ${second_address-} ${units-}"

# Another port, as where HAProxy on the control planes takes 6443 (kubeadm's high availability guide).
site_api_port() {
	edit 's/\b6443\b/8443/g' "$api" ./*.conf /root/.kube/config "$saved"/*.yaml
}

# The API server listens only on the node's address (Kubespray's kube_apiserver_bind_address).
site_bind_address() {
	edit "s/--bind-address=.*/--bind-address=$address/" "$api"
}

# kubeadm's certificatesDir is outside its configuration directory, as with kOps.
site_certificate_directory() {
	mkdir -p /srv/kubernetes && mv pki /srv/kubernetes/
	edit s,/etc/kubernetes/pki,/srv/kubernetes/pki, manifests/* /var/lib/kubelet/config.yaml "$saved"/*.yaml
}

# The CAs' keys and super-admin.conf are kept elsewhere (kubeadm's external CA mode).
site_external_ca() {
	find . /srv \( -name '*ca.key' -o -name super-admin.conf \) -delete
	edit 's/\(--cluster-signing-[a-z]*-file=\).*/\1/' manifests/kube-controller-manager.yaml
}

# The administrators' kubeconfigs were removed, because their certificates cannot be revoked.
site_no_admin_conf() {
	rm -f admin.conf super-admin.conf /root/.kube/config
}

# Secrets are encrypted at rest by an edit of the manifest (Kubernetes' guide to encryption).
site_encryption_by_hand() {
	encrypt /etc/kubernetes/enc
}

# The CIS benchmark's flags in kubeadm's configuration, with the encryption key in a directory of its own.
site_hardened_by_kubeadm() {
	encrypt /etc/encryption
	add_flag tls-min-version=VersionTLS13
	for flag in tls-min-version=VersionTLS13 encryption-provider-config=/etc/encryption/keys.yaml; do
		edit "0,/^ *extraArgs:/s##&\n      - {name: ${flag%=*}, value: ${flag#*=}}#" "$saved/kubeadm-config.yaml"
	done
	edit 's#^    apiServer:#&\n      extraVolumes: [{name: encryption, hostPath: /etc/encryption, mountPath: /etc/encryption}]#' \
		"$saved/kubeadm-config.yaml"
	configure_kubelet serverTLSBootstrap true
}

# A flag comes from kubeadm's patches, in the directory that Kubespray and Cluster API use.
site_patches() {
	echo '[{"op": "add", "path": "/spec/containers/0/command/-", "value": "--profiling=false"}]' | write patches/kube-apiserver+json.json
	add_flag profiling=false
}

# A single control plane needs no leader election. The Leases from before remain.
site_no_leader_election() {
	edit s/--leader-elect=true/--leader-elect=false/ manifests/*
}

# A ValidatingAdmissionPolicy refuses the kinds that the probe tries to write, if their names are generated.
site_admission_policy() {
	write "$saved/policy.json" <<-'END'
		{"apiVersion": "admissionregistration.k8s.io/v1", "kind": "ValidatingAdmissionPolicy", "metadata": {"name": "named"},
		 "spec": {"validations": [{"expression": "!has(object.metadata.generateName)"}], "matchConstraints": {"resourceRules": [
		  {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["configmaps", "serviceaccounts"]}]}}}
		{"apiVersion": "admissionregistration.k8s.io/v1", "kind": "ValidatingAdmissionPolicyBinding", "metadata": {"name": "named"},
		 "spec": {"policyName": "named", "validationActions": ["Deny"]}}
	END
}

# etcd, the kubelet and containerd keep their data on another disk (Kubespray's etcd_data_dir and containerd_storage_dir).
site_data_disk() {
	for one in etcd containerd; do [ ! -d /var/lib/$one ] || mv /var/lib/$one "$disk/"; done
	edit "s,/var/lib/etcd,$disk/etcd," manifests/etcd.yaml "$saved/kubeadm-config.yaml"
	edit "1a root = '$disk/containerd'" /etc/containerd/config.toml
	add_kubelet_flag "root-dir=$disk/pods"
}

# containerd has another socket and state directory, and is told where its configuration is (containerd's reference).
site_runtime_socket() {
	printf '\n[grpc]\n  address = "/run/cri/cri.sock"\n' | cat /etc/containerd/config.toml - | write /etc/cri/runtime.toml
	rm /etc/containerd/config.toml
	edit '1a state = "/run/cri"' /etc/cri/runtime.toml
	edit 's,^ExecStart=.*,& --config /etc/cri/runtime.toml,' "$units/containerd.service"
	edit s,/run/containerd/containerd.sock,/run/cri/cri.sock, /var/lib/kubelet/*.* /etc/crictl.yaml "$saved/kubelet-config.yaml"
}

# The pods' logs are on another disk (the kubelet's podLogsDir).
site_pod_logs() {
	rm -rf /var/log/pods
	configure_kubelet podLogsDir "$disk/logs"
}

# Qualified host names in upper case, and nodes that are named by a flag.
site_host_names() {
	echo "$address SRV-$host.Corp.test" >>/etc/hosts && hostname "SRV-$host.Corp.test"
	add_kubelet_flag "hostname-override=$host"
}

# SSH reaches the hosts at a second address, which the lab's inventory then has.
site_management_address() {
	ip address add "$second_address/24" dev eth0
}

# Workers come and go with an autoscaler, so the lab's inventory then has none.
site_autoscaled_workers() { :; }

# The CIS benchmark for Linux: sudo with a terminal and a short PATH, no SSH forwarding, nothing executable in /tmp.
site_hardened_host() {
	echo 'Defaults use_pty, umask=0077, secure_path=/sbin:/bin:/usr/sbin:/usr/bin' >/etc/sudoers.d/site
	printf '%s\n' 'DisableForwarding yes' 'MaxSessions 4' 'Banner /etc/issue.net' >/etc/ssh/sshd_config.d/00-site.conf
	mount -o remount,noexec /tmp && mount -t tmpfs -o noexec tmpfs /var/tmp && systemctl restart ssh
}

# Hosts that people log in to: another language and time zone, a shell that prints, and neither crictl nor curl.
site_lived_in_host() {
	printf '%s\n' LANG=C.UTF-8 LANGUAGE=de TZ=CET-1 KUBECONFIG=/nowhere >/etc/environment
	edit '1i echo Willkommen' /home/rrecover/.bashrc /root/.bashrc
	rm /usr/bin/curl /usr/local/bin/crictl
}

# Cluster API's Flatcar images: the binaries are in /opt/bin.
site_flatcar() {
	move_binaries /opt/bin
}

# The binaries are in a directory for their release, which is in no PATH.
site_release_directory() {
	move_binaries /opt/kubernetes/current
}

# `command` has only the binary, and each flag in `args` is followed by its value.
site_split_arguments() {
	edit 's/^    - \(etcd\|kube-[a-z-]*\)$/&\n    args:/; /=\(true\|false\)$/!s/^\(    - --[a-z-]*\)=\(.*\)/\1\n    - "\2"/' manifests/*
}

# A program has written the manifests as JSON.
site_json_manifests() {
	for one in manifests/*.yaml; do
		[ -f "$one" ] || continue
		kubectl label --local -f "$one" site=own -o json >"$saved/pod" && cat "$saved/pod" >"$one"
	done
}

# The kubelet reads its manifests from another directory (its staticPodPath).
site_manifest_directory() {
	mkdir -p manifests /etc/kubelet && mv manifests /etc/kubelet/pods
	configure_kubelet staticPodPath /etc/kubelet/pods
}

# Part of the kubelet's configuration is in drop-in files (its --config-dir), with Kubespray's space before a colon.
site_kubelet_drop_ins() {
	sed -En 's/^(apiVersion|kind|staticPodPath|containerRuntimeEndpoint):/\1 :/p' /var/lib/kubelet/config.yaml | write /etc/kubelet.conf.d/10-site.conf
	edit '/^staticPodPath\|^containerRuntimeEndpoint/d' /var/lib/kubelet/config.yaml
	add_kubelet_flag 'config-dir /etc/kubelet.conf.d'
}

# The usual directories are links to another disk.
site_linked_directories() {
	for one in /etc/kubernetes /var/lib/kubelet /var/lib/etcd; do
		[ ! -d $one ] || { mv $one "$disk/" && ln -s "$disk/${one##*/}" $one; }
	done
}
