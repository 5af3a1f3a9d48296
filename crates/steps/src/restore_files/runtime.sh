# shellcheck shell=sh
# Defines the functions that move containerd's databases and images aside, and back. They stay in containerd's root
# directory, because they are large. `directory` is the run's own. Requires containers.sh.
: inputs "${directory-}"

# clear_runtime UNIT STATE ROOT: stops the unit and all containers, and records `UNIT STATE DIRECTORY` in `runtime`.
clear_runtime() {
	! grep -qF -e " $3/io.containerd." /proc/self/mounts ||
		fail "a file system is mounted below $3; unmount it, then run again. Nothing was changed"
	# A server that waits for its containerd ignores SIGTERM.
	timeout 20 systemctl stop "$1" || systemctl kill --signal KILL "$1" || :
	systemctl stop "$1"
	# A containerd without its database would start each container a second time.
	stop_processes container_processes "$2" '*/*' || fail 'a container does not stop; reboot the host, then run again'
	# The shims are still in the unit's cgroup.
	systemctl kill --signal KILL "$1" 2>/dev/null || :
	aside=$(mktemp -d "$3/rrecover-${directory##*/}.XXXX")
	(umask 077 && mkdir -p "$directory")
	printf '%s %s %s\n' "$1" "$2" "$aside" >>"$directory/runtime"
	sync_disks "$directory"
	for path in "$3"/io.containerd.*; do [ ! -e "$path" ] || mv -- "$path" "$aside/"; done
	# With this cache, k3s and RKE2 skip the archives of images that they have imported before.
	[ ! -s "${3%/*}/images/.cache.json" ] || : >"${3%/*}/images/.cache.json"
	sync_disks "$3"
}

# put_runtime_back UNIT STATE DIRECTORY: takes a line of `runtime`, and keeps the present databases in the same way.
put_runtime_back() {
	old=$3
	clear_runtime "$1" "$2" "${old%/*}"
	for path in "$old"/io.containerd.*; do [ ! -e "$path" ] || mv -- "$path" "${old%/*}/"; done
	rmdir -- "$old"
	sync_disks "${old%/*}"
	systemctl reset-failed "$1" 2>/dev/null || :
	systemctl start --no-block "$1"
}
