# shellcheck shell=sh
files="$files /etc/origin /etc/systemd/system/origin-* /etc/systemd/system/atomic-openshift*"
files="$files /etc/sysconfig/atomic-openshift-* /etc/sysconfig/origin-*"
if [ -d /etc/origin ]; then
	binaries="$binaries openshift oc kubectl hyperkube"
	# Its services, whose units and binaries come with packages.
	other_binaries() {
		find /usr/local/bin -name 'master-*' -type f
		systemctl list-unit-files --no-legend 'origin-*.service' 'atomic-openshift*.service' etcd.service |
			while read -r unit _; do
				unit_property "$unit" FragmentPath
				unit_property "$unit" ExecStart | sed -n 's/.*{ path=\([^ ]*\) .*/\1/p'
			done
	}
fi
