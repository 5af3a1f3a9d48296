# shellcheck shell=sh
# Saves and then removes exactly the six certificate and key files of each permanently removed host.
: inputs "${cert_dir-} ${check-} ${config_dir-} ${directory-} ${hosts-} ${manifest_dir-}"

set -eu
umask 077

# Succeeds if a symbolic link points to the file, which is then still in use. Kubespray uses such links to give a
# certificate to other hosts' API servers.
is_linked_to() {
	for link in "$cert_dir"/*; do
		[ -L "$link" ] || continue
		[ "$link" != "$1" ] || continue
		[ "$(readlink -f "$link")" != "$(readlink -f "$1")" ] || return 0
	done
	return 1
}

# Succeeds if a manifest or kubeadm's configuration names the file. In Kubespray all API servers, including future ones,
# use the first control plane's etcd certificate, so it may be needed after that host is gone.
is_named() {
	grep -qsF "$1" "$manifest_dir"/*.y*ml "$config_dir"/*.yaml
}

forget() {
	file=$cert_dir/$1
	exists "$file" || return 0
	if is_named "$file" || { [ ! -L "$file" ] && is_linked_to "$file"; }; then
		echo "kept $1"
		return 0
	fi
	echo "removed $1"
	[ "$check" = no ] || return 0
	mkdir -p "$directory/pki"
	chmod 0700 "${directory%/*}" "$directory" "$directory/pki"
	cp -pP "$file" "$directory/pki/"
	cmp -s "$file" "$directory/pki/$1" || [ -L "$file" ]
	rm "$file"
}

for host in $hosts; do
	for kind in member admin node; do
		forget "$kind-$host.pem"
		forget "$kind-$host-key.pem"
	done
done
