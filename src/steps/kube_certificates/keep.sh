# shellcheck shell=sh
# Copies what is about to be renewed, each file with its whole path, before the first change of a run.
: inputs "${certs-} ${config-} ${directory-} ${kubelet-}"

set -eu
umask 077
[ -d "$certs" ] || certs=$config/pki
kept=$directory/certificates
if [ ! -d "$kept" ]; then
	rm -rf "$kept.new"
	mkdir -p "$kept.new"
	chmod 0700 "${directory%/*}" "$directory"
	cd /
	for one in "$(readlink -f "$certs")" "$config"/*.conf "$kubelet/pki" /root/.kube/config; do
		[ ! -e "$one" ] || cp -a --parents "$one" "$kept.new"
	done
	mv "$kept.new" "$kept"
fi
