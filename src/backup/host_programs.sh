# shellcheck shell=sh
# Writes the binaries and units of a node and an etcd member to standard output as one tar, so that a host can be set
# up offline. Host-specific files are saved by host_files.sh. The caller defines `node_parts`, and `adapt_backup`, in
# which distributions add to `binaries`.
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
