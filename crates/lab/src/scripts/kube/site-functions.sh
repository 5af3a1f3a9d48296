# shellcheck shell=sh
# Stops and starts a node for sites.sh, and defines the edits that sites are made of.
: outputs "${disk-}"

set -eu
# Only /var/lib of a lab's host can hold containers, so it stands in for a data disk.
disk=/var/lib/disk saved=/var/lib/lab-site units=/etc/systemd/system api=manifests/kube-apiserver.yaml
mkdir -p $disk $saved
cd /etc/kubernetes

# A site may move kubectl and remove admin.conf, so the lab keeps its own.
kubectl() { $saved/kubectl --kubeconfig $saved/admin.yaml --request-timeout 10s "$@"; }

# Saves kubeadm's ConfigMaps, which sites edit like files.
save_cluster() {
	[ -f admin.conf ] || return 0
	cp admin.conf $saved/admin.yaml && cp /usr/local/bin/kubectl $saved/
	for map in kube-system/kubeadm-config kube-system/kubelet-config kube-public/cluster-info; do
		kubectl -n "${map%/*}" get configmap "${map#*/}" -o yaml | grep -v resourceVersion: >"$saved/${map#*/}.yaml"
	done
}

stop_node() {
	systemctl stop kubelet
	pkill -KILL -x 'etcd|kube-.*' || :
	crictl --runtime-endpoint unix:///run/containerd/containerd.sock --timeout 60s rmp --all --force
	systemctl stop containerd
}

start_node() { systemctl daemon-reload && systemctl start containerd kubelet; }

# Waits for the API, and stores the edited ConfigMaps and the sites' objects.
store_cluster() {
	for map in kubeadm-config kubelet-config cluster-info; do
		until kubectl replace -f $saved/$map.yaml; do sleep 1; done
	done
	[ ! -f $saved/policy.json ] || kubectl create -f $saved/policy.json
}

# edit SCRIPT FILE...: runs sed on those files that this host has.
edit() {
	script=$1
	shift
	for file; do [ ! -f "$file" ] || sed -i --follow-symlinks "$script" "$file"; done
}

write() { mkdir -p "${1%/*}" && cat >"$1"; }

add_flag() { edit "s#^    - kube-apiserver\$#&\n    - --$1#" $api; }

add_kubelet_flag() {
	[ -s /etc/default/kubelet ] || echo KUBELET_EXTRA_ARGS= >/etc/default/kubelet
	edit "s#\$# --$1#" /etc/default/kubelet
}

configure_kubelet() {
	edit "/^ *$1:/d; s#^\( *\)kind: KubeletConfiguration#&\n\1$1: $2#" /var/lib/kubelet/config.yaml $saved/kubelet-config.yaml
}

# encrypt DIRECTORY: encrypts Secrets with a key in that directory, which is the same in every lab.
encrypt() {
	[ -f $api ] || return 0
	write "$1/keys.yaml" <<-END
		apiVersion: apiserver.config.k8s.io/v1
		kind: EncryptionConfiguration
		resources: [{resources: [secrets], providers: [{secretbox: {keys: [{name: one, secret: $(printf %032d 0 | base64)}]}}, {identity: {}}]}]
	END
	add_flag "encryption-provider-config=$1/keys.yaml"
	edit "s#^    volumeMounts:#&\n    - {name: ${1##*/}, mountPath: $1}#; s#^  volumes:#&\n  - {name: ${1##*/}, hostPath: {path: $1}}#" $api
}

move_binaries() {
	from=$(dirname "$(sed -n 's/^ExecStart=\([^ ]*\).*/\1/p' $units/containerd.service)")
	mkdir -p "$1" && mv "$from"/* "$1"
	edit "s,$from,$1," $units/containerd.service $units/kubelet.service $units/kubelet.service.d/*
	printf '[Service]\nEnvironment=PATH=%s:/usr/sbin:/usr/bin\n' "$1" | write $units/containerd.service.d/path.conf
}
