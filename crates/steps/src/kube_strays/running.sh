# shellcheck shell=sh
# Prints `UID NAMESPACE/NAME` for each pod with a process on this host, except static pods, whose UIDs have no dashes.
# The kubelet puts the UID into the name of the pod's cgroup, with any container runtime.
uids() {
	part='[0-9a-f]\{4\}[-_]'
	sed -n "s/.*pod\([0-9a-f]\{8\}[-_]${part}${part}${part}[0-9a-f]\{12\}\).*/\1/p" "$@" 2>/dev/null | tr _ - | sort -u
}

# If the host itself runs in a pod, all processes belong to that pod, so it is skipped.
own=$(uids /proc/self/cgroup)
uids /proc/[0-9]*/cgroup | while read -r uid; do
	[ "$uid" != "$own" ] || continue
	name=
	for log in /var/log/pods/*_"$uid"; do
		[ ! -e "$log" ] || name=${log##*/}
	done
	name=${name%_*}
	echo "$uid ${name%%_*}/${name#*_}"
done
