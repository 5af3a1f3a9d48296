# shellcheck shell=sh
# Defines what a salvage with holes needs of a k3s server.
: inputs "${server_config-} ${server_encrypts-} ${server_port-}"
: outputs "${etcd_pid-} ${hold_setting-} ${server_process-}"

# The configuration file that stops the controller manager, and its content.
hold_file() { printf '%s\n' "${server_config%% *}.d/zz-rrecover-salvage.yaml"; }
hold_setting='disable-controller-manager: true'

# Passes the token, which is the first line of standard input, and the setting for Secrets into the sandbox.
prepare_sandbox() {
	IFS= read -r K3S_TOKEN
	export K3S_TOKEN encrypts="$server_encrypts"
}

# In the sandbox, makes `snapshot.db` the SQLite database of a server that has only an API server.
start_own_server() {
	mkdir -p data/server/db
	mv snapshot.db data/server/db/state.db
	for place in /etc/rancher /run; do mount -t tmpfs -o mode=700 twin "$place"; done
	# The server takes its addresses from the default route, which leads nowhere here.
	ip address add 192.0.2.1/32 dev lo
	ip route add default via 192.0.2.1 dev lo
	echo 'kubectl() { k3s kubectl "$@"; }' >client.sh
	rm kubeconfig
	# It looks for this CNI plugin even without an agent, and never runs it.
	mkdir -p bin && : >bin/host-local && chmod 700 bin/host-local
	env -i PATH="$PATH:/mnt/bin" HOME=/mnt GOMEMLIMIT=768MiB K3S_TOKEN="$K3S_TOKEN" k3s server --data-dir /mnt/data \
		--write-kubeconfig /mnt/kubeconfig --bind-address 127.0.0.1 --https-listen-port "$server_port" \
		--node-ip 192.0.2.1 --advertise-address 192.0.2.1 --secrets-encryption="$encrypts" --egress-selector-mode disabled \
		--disable-agent --disable-controller-manager --disable-scheduler --disable-cloud-controller \
		--disable-helm-controller --disable coredns,local-storage,metrics-server,runtimes,servicelb,traefik \
		--kube-apiserver-arg watch-cache=false \
		--kube-apiserver-arg disable-admission-plugins=MutatingAdmissionWebhook,ValidatingAdmissionWebhook \
		>server.log 2>&1 &
	server_process=$! etcd_pid=$$
}
