# shellcheck shell=sh
# Adds secrets with unknown names to the configuration of a host of any distribution, in each way of quoting, and prints
# the files. Each value has the word `canary`. The processes accept all of them, but have not read them yet.
add() {
	file=$1
	shift
	[ ! -f "$file" ] || { printf '%s\n' "$@" >>"$file" && echo "$file"; }
}

for unit in etcd kubelet containerd docker k3s k0scontroller microshift; do
	systemctl cat $unit >/dev/null 2>&1 || continue
	mkdir -p /etc/systemd/system/$unit.service.d
	echo '[Service]' >/etc/systemd/system/$unit.service.d/site.conf
	add /etc/systemd/system/$unit.service.d/site.conf 'Environment=ETCD_SITE_A=canary-a "K3S_SITE_B=canary-b canary-c"' \
		"Environment='SITE_ARGS=--site-d canary-d' \\" '  ETCD_SITE_E=canary-e'
done
systemctl daemon-reload

for file in /etc/etcd.env /etc/etcd/etcd.conf /etc/kubernetes/static-pod-resources/etcd-certs/configmaps/etcd-scripts/etcd.env; do
	add $file ETCD_SITE_F=canary-f 'ETCD_SITE_G="canary-g canary-h"' "ETCD_SITE_I='canary-i'" '# ETCD_SITE_J=canary-j'
done

for file in /var/lib/kubelet/config.yaml /etc/rancher/k3s/config.yaml /etc/k0s/k0s.yaml /etc/microshift/config.yaml \
	/etc/origin/master/master-config.yaml; do
	add $file 'site-k: canary-k' '"site-l": "canary-l canary-m"' 'site-n:' "  - 'canary-n'" 'site-o: >-' '  canary-o'
done
# k3s logs the flags of its components.
add /etc/rancher/k3s/config.yaml 'kube-apiserver-arg: [max-requests-inflight=400, "cors-allowed-origins=^canary-p$"]'
add /etc/containerd/config.toml '[plugins."io.containerd.site.v1.site"]' 'q = "canary-q"' "r = ['canary-r']"

pod=/etc/kubernetes/manifests/kube-scheduler.yaml
[ ! -f $pod ] || sed -i 's/^    - kube-scheduler$/&\n    - --vmodule=canary-s=1\n    - --vmodule\n    - "canary-t=1"/
	s/^    image:/    env: [{name: SITE_U, value: canary-u}]\n&/' $pod
