# shellcheck shell=sh
# Adds secrets with unknown names to the configuration of a host of any distribution, in each way of quoting, and prints
# the files. Each value has the word `decoy`. The processes accept all of them, but have not read them yet.
add() {
	file=$1
	shift
	[ ! -f "$file" ] || { printf '%s\n' "$@" >>"$file" && echo "$file"; }
}

for unit in etcd kubelet containerd docker k3s k0scontroller microshift; do
	systemctl cat $unit >/dev/null 2>&1 || continue
	mkdir -p /etc/systemd/system/$unit.service.d
	echo '[Service]' >/etc/systemd/system/$unit.service.d/site.conf
	add /etc/systemd/system/$unit.service.d/site.conf 'Environment=ETCD_SITE_A=decoy-a "K3S_SITE_B=decoy-b decoy-c"' \
		"Environment='SITE_ARGS=--site-d decoy-d' \\" '  ETCD_SITE_E=decoy-e'
done
systemctl daemon-reload

for file in /etc/etcd.env /etc/etcd/etcd.conf /etc/kubernetes/static-pod-resources/etcd-certs/configmaps/etcd-scripts/etcd.env; do
	add $file ETCD_SITE_F=decoy-f 'ETCD_SITE_G="decoy-g decoy-h"' "ETCD_SITE_I='decoy-i'" '# ETCD_SITE_J=decoy-j'
done

for file in /var/lib/kubelet/config.yaml /etc/rancher/k3s/config.yaml /etc/k0s/k0s.yaml /etc/microshift/config.yaml \
	/etc/origin/master/master-config.yaml; do
	add $file 'site-k: decoy-k' '"site-l": "decoy-l decoy-m"' 'site-n:' "  - 'decoy-n'" 'site-o: >-' '  decoy-o'
done
# k3s logs the flags of its components.
add /etc/rancher/k3s/config.yaml 'kube-apiserver-arg: [max-requests-inflight=400, "cors-allowed-origins=^decoy-p$"]'
add /etc/containerd/config.toml '[plugins."io.containerd.site.v1.site"]' 'q = "decoy-q"' "r = ['decoy-r']"

pod=/etc/kubernetes/manifests/kube-scheduler.yaml
[ ! -f $pod ] || sed -i 's/^    - kube-scheduler$/&\n    - --vmodule=decoy-s=1\n    - --vmodule\n    - "decoy-t=1"/
	s/^    image:/    env: [{name: SITE_U, value: decoy-u}]\n&/' $pod
