# shellcheck shell=sh
# Gives the host what an RKE2 server needs to start, or calls `refuse`.
: inputs "${server_is_hardened-} ${server_uses_selinux-}"

# The pods' types are defined by a package, which depends on the host's own policy and so cannot be copied.
case ${server_uses_selinux:+$(getenforce 2>/dev/null || :)} in
Enforcing | Permissive)
	if modules=$(timeout 60 semodule -l 2>/dev/null) && ! printf '%s\n' "$modules" | grep -qw rke2; then
		refuse 'RKE2 is configured for SELinux, but this host does not have its policy; the server was not started' \
			'install the package rke2-selinux, then run the same command again'
	fi
	;;
esac
# With a hardening profile, the server exits unless both exist.
if [ -n "$server_is_hardened" ]; then
	getent group etcd >/dev/null || groupadd --system etcd
	getent passwd etcd >/dev/null || useradd --system --gid etcd --no-create-home --shell /sbin/nologin etcd
fi
