# shellcheck shell=sh
# Checks that this host has the binaries and the memory for a sandbox, and starts it. Follows on_host.sh, which finds
# etcd's binaries. Variables:
#   written        the flags in the API server's manifest, one a line; `server_version` is that of its image
#   files_bytes    the size of the `tar` of a control plane's files that comes first on standard input; 0 if none does
#   host_keys      `yes`: without that `tar`, decrypt with this host's own keys
#   bytes          the size of the snapshot, which comes next
#   lifetime       the seconds after which the sandbox stops by itself
#   sealed         the script that runs in the sandbox's namespaces
: inputs "${bin_dir-} ${host_keys-} ${sealed-} ${server_version-} ${unpacked-} ${written-}"

set -eu
umask 077

refuse() {
	echo "$1" >&2
	exit 1
}

for program in unshare nsenter ip mount timeout kubectl etcdctl; do
	command -v "$program" >/dev/null 2>&1 || refuse "there is no $program on this host"
done
has_etcd || refuse "there is no etcd on this host"

# Whether a process is the API server of this host: others in its containers belong to other clusters.
is_ours() {
	if [ -z "$ours" ]; then
		# There is no manifest: a unit runs it.
		[ "$(readlink "$1/ns/mnt")" = "$(readlink /proc/self/ns/mnt)" ]
		return
	fi
	for option in $ours; do
		tr '\0' '\n' <"$1/cmdline" 2>/dev/null | grep -qxF -e "$option" || return 1
	done
}
ours=$(printf %s "$written" | grep -E '^--(advertise-address|etcd-servers)=' || :)
server=
for found in /proc/[0-9]*; do
	{ read -r name <"$found/comm"; } 2>/dev/null || continue
	if [ "$name" = kube-apiserver ] && is_ours "$found"; then
		server=$found
		break
	fi
done

# Its options as it runs, else as they are written.
options() { if [ -n "$server" ]; then tr '\0' '\n' <"$server/cmdline"; else printf %s "$written"; fi; }

# The program itself: in its container while that runs, else where a runtime has unpacked its image.
server_program() {
	if [ -n "$server" ] && found=$(readlink "$server/exe") && [ -x "$server/root$found" ]; then
		echo "$server/root$found"
		return
	fi
	# An operator may have moved the manifest away to stop it.
	version=${server_version:+v$server_version}
	# shellcheck disable=SC2086 # patterns
	for found in "$bin_dir" $unpacked; do
		[ -x "$found/kube-apiserver" ] || continue
		said=$(timeout 5 "$found/kube-apiserver" --version 2>/dev/null)
		if [ "${said#Kubernetes }" = "${version:-${said#Kubernetes }}" ]; then
			echo "$found/kube-apiserver"
			return
		fi
	done
}
program=$(server_program)
[ -n "$program" ] || refuse "there is no kube-apiserver on this host"

# What decides where objects are in etcd, and which kinds there are.
same=$(options | grep -E '^--(etcd-prefix|feature-gates|runtime-config|service-cluster-ip-range|service-node-port-range)=' || :)
keys=$(options | sed -n 's/^--encryption-provider-config=//p')
[ "$host_keys" = yes ] || keys=
if [ -n "$keys" ] && [ -e "$server/root$keys" ]; then keys=$server/root$keys; fi

# In KiB. The snapshot, the database that is made of it, and the log that etcd allocates ahead; then the two programs.
room=$(((bytes * 2 + files_bytes) / 1024 + 204800))
programs=$((1024 * 1024))
free=$(awk '$1 == "MemAvailable:" { print $2 }' /proc/meminfo)
# A control plane that has lost its memory is worse off than one without a sandbox.
free=$((free - 256 * 1024))
needed=$((room + programs))
disk=
if [ "$free" -lt "$needed" ]; then
	# Too large for the memory: a file that has no name, which is gone with the sandbox, too.
	disk=/var/tmp needed=$programs
	[ "$free" -ge "$needed" ] || refuse "the sandbox needs $((needed / 1024)) MiB of memory, but only $((free / 1024)) MiB are available"
	left=$(df -Pk "$disk" | awk 'NR == 2 { print $4 }')
	# etcd may live on the same disk, and kubelets remove pods from a full one.
	[ "$left" -ge $((room * 2)) ] ||
		refuse "the sandbox needs $((room / 1024)) MiB in memory or in $disk, which has $((left / 1024)) MiB free"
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
export program same keys manifest_dir files_bytes bytes room disk lifetime etcd_port server_port
# shellcheck disable=SC2086 # one word or none
exec "$@" unshare --mount --net --ipc --pid --fork $kill sh -c "$sealed"
