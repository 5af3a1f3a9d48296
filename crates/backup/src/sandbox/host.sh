# shellcheck shell=sh
# Finds this host's API server, its options and its keys, for start.sh. Follows on_host.sh, which finds etcd's binaries.
#   written        the flags in the API server's manifest, one a line; `server_image` and `server_version` are its image
#   etcd_bytes     the size of the `tar` of etcd's binaries that another host or a backup lends; 0 without one
#   host_keys      `yes`: without a `tar` of a control plane's files, decrypt with this host's own keys
: inputs "${bin_dir-} ${etcd_bytes-} ${host_keys-} ${image_name-} ${image_runtime-} ${server_image-} ${server_version-}"
: inputs "${written-}"
: outputs "${keys-} ${program-} ${same-}"

# For each binary that the sandbox takes out of an image, a line `RUNTIME IMAGE NAME...`.
in_images=

set -eu
umask 077

refuse() {
	echo "$1" >&2
	exit 1
}

# take_from_image KIB NAME...: notes binaries of about that size in the image that was found last.
take_from_image() {
	more_room=$((more_room + $1))
	shift
	in_images=$(printf '%s\n' "$in_images" "$image_runtime $image_name $*")
}

command -v kubectl >/dev/null 2>&1 || refuse "there is no kubectl on this host"
if [ "$etcd_bytes" = 0 ] && ! has_etcd_and_client; then
	find_etcd_image || refuse "there is no etcd or no etcdctl on this host"
	take_from_image 131072 etcd etcdctl etcdutl
fi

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

# Prints the binary's path: in its container while that runs, else on the host if that has the manifest's version.
server_program() {
	if [ -n "$server" ] && found=$(readlink "$server/exe") && [ -x "$server/root$found" ]; then
		echo "$server/root$found"
	elif said=$(timeout 5 "$bin_dir/kube-apiserver" --version 2>/dev/null); then
		# An operator may have moved the manifest away to stop it.
		[ -n "$server_version" ] && [ "$said" != "Kubernetes v$server_version" ] || echo "$bin_dir/kube-apiserver"
	fi
}
program=$(server_program)
if [ -z "$program" ]; then
	find_image "$server_image" || refuse "there is no kube-apiserver on this host, and no image of it"
	take_from_image 196608 kube-apiserver
	program=kube-apiserver
fi

# What decides where objects are in etcd, and which kinds there are.
same=$(options | grep -E '^--(etcd-prefix|feature-gates|runtime-config|service-cluster-ip-range|service-node-port-range)=' || :)
keys=$(options | sed -n 's/^--encryption-provider-config=//p')
[ "$host_keys" = yes ] || keys=
if [ -n "$keys" ] && [ -e "$server/root$keys" ]; then keys=$server/root$keys; fi
