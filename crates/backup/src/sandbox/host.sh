# shellcheck shell=sh
# Finds this host's API server, its options and its keys, for start.sh. Follows on_host.sh, which finds etcd's binaries.
#   written        the flags in the API server's manifest, one a line; `server_version` is that of its image
#   host_keys      `yes`: without a `tar` of a control plane's files, decrypt with this host's own keys
: inputs "${bin_dir-} ${host_keys-} ${server_version-} ${unpacked-} ${written-}"
: outputs "${keys-} ${program-} ${same-}"

set -eu
umask 077

refuse() {
	echo "$1" >&2
	exit 1
}

for program in kubectl etcdctl; do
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
