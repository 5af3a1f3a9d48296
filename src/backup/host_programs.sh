# shellcheck shell=sh
# Sends the programs and units that make a host a node and a member of etcd as one tar: a new host is made from them
# without the internet. What names this very host comes with its files. The caller defines `node_parts`, and
# `adapt_backup`, by which distributions add to `binaries`.
: inputs "${etcd_binaries-}"

# shellcheck disable=SC2034 # adapt_backup adds to `files`, too
binaries='etcd etcdctl etcdutl' files=''
other_binaries() { :; }
adapt_backup

paths() {
	node_parts 2>/dev/null | awk -F '\t' '$1 ~ /^(program|file)$/ { print $2 }'
	for one in $binaries; do command -v "$one"; done
	printf '%s\n' "${etcd_binaries?}"
	other_binaries
}
# Links lead elsewhere on another system, so what they lead to is saved.
paths | sort -u | sed -n 's,^/,,p' | tar -h -C / -T - -cf -
