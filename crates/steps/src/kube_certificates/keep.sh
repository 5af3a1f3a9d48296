# shellcheck shell=sh
# Backs up the certificates and kubeconfigs with their full paths, once per run, before the first change.
: inputs "${certs-} ${config-} ${directory-} ${kubelet_cert_dir-}"

set -eu
umask 077
[ -d "$certs" ] || certs=$config/pki
kept=$directory/certificates
if [ ! -d "$kept" ]; then
	rm -rf "$kept.new"
	mkdir -p "$kept.new"
	chmod 0700 "${directory%/*}" "$directory"
	cd /
	for one in "$(readlink -f "$certs")" "$config"/*.conf "$kubelet_cert_dir" /root/.kube/config; do
		# Given an absolute path, uutils' cp would copy a directory onto itself.
		[ ! -e "$one" ] || cp -a --parents "${one#/}" "$kept.new"
	done
	mv "$kept.new" "$kept"
fi
