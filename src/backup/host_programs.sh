# shellcheck shell=sh
# Sends the programs and units that make a host a node and a member of etcd as one tar: a new host is made from them
# without the internet. What names this very host comes with its files. Stands behind `node_parts`, which the caller
# defines.

# Services of OpenShift 3, whose units and programs come with packages.
openshift() {
	[ -d /etc/origin ] || return 0
	for one in openshift oc kubectl hyperkube; do command -v "$one"; done
	find /usr/local/bin -name 'master-*' -type f
	systemctl list-unit-files --no-legend 'origin-*.service' 'atomic-openshift*.service' etcd.service |
		while read -r unit _; do
			systemctl show "$unit" --property=FragmentPath | sed 's/^FragmentPath=//'
			systemctl show "$unit" --property=ExecStart | sed -n 's/.*{ path=\([^ ]*\) .*/\1/p'
		done
}
paths() {
	node_parts 2>/dev/null | awk -F '\t' '$1 ~ /^(program|file)$/ { print $2 }'
	for one in etcd etcdctl etcdutl k0s k3s rke2; do command -v "$one"; done
	printf '%s\n' "${etcd_binaries?}"
	openshift
}
# Links lead elsewhere on another system, so what they lead to is saved.
paths | sort -u | sed -n 's,^/,,p' | tar -h -C / -T - -cf -
