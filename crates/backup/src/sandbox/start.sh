# shellcheck shell=sh
# Checks that this host has the tools and the memory for a sandbox, and starts it. Variables:
#   etcd_bytes     the size of the `tar` of etcd's binaries that comes first on standard input; 0 if none does
#   keys_bytes     the same for the saved encryption configuration, which follows it
#   bytes          the size of the snapshot, which comes next
#   more_room      the KiB that it needs besides
#   lifetime       the seconds after which the sandbox stops by itself
#   sealed         the script that runs in the sandbox's namespaces
: inputs "${more_room-} ${sealed-}"

set -eu
umask 077

for tool in unshare nsenter ip mount timeout; do
	command -v "$tool" >/dev/null 2>&1 || fail "there is no $tool on this host"
done

# In KiB. The snapshot, the database that is made of it, and the log that etcd allocates ahead; then the two programs.
room=$(((bytes * 2 + keys_bytes + etcd_bytes) / 1024 + 204800 + more_room))
programs=$((1024 * 1024))
free=$(awk '$1 == "MemAvailable:" { print $2 }' /proc/meminfo)
# A control plane that has lost its memory is worse off than one without a sandbox.
free=$((free - 256 * 1024))
needed=$((room + programs))
disk=
if [ "$free" -lt "$needed" ]; then
	# Too large for the memory: a file that has no name, which is gone with the sandbox, too.
	disk=/var/tmp needed=$programs
	[ "$free" -ge "$needed" ] || fail "the sandbox needs $((needed / 1024)) MiB of memory, but only $((free / 1024)) MiB are available"
	left=$(($(free_bytes "$disk") / 1024))
	# etcd may live on the same disk, and kubelets remove pods from a full one.
	[ "$left" -ge $((room * 2)) ] ||
		fail "the sandbox needs $((room / 1024)) MiB in memory or in $disk, which has $((left / 1024)) MiB free"
fi

# Where there is systemd, a memory limit and a tenth of the usual share of the CPU. An old systemd refuses the first
# pair of names, and a new one ignores the second.
for pair in MemoryMax:CPUWeight=10 MemoryLimit:CPUShares=100; do
	set -- systemd-run --quiet --scope --property="${pair%:*}=${needed}K" --property="${pair#*:}"
	if "$@" true >/dev/null 2>&1; then break; fi
	set --
done
kill=
if unshare --help | grep -q -e --kill-child; then kill=--kill-child; fi
export in_images image_bin_dir runtime runtime_socket
export program same keys etcd_bytes keys_bytes bytes room disk lifetime etcd_port server_port
# shellcheck disable=SC2086 # one word or none
exec "$@" unshare --mount --net --ipc --pid --fork $kill sh -c "$sealed"
