# shellcheck shell=sh
# Adds the static pods and the host requirements of an RKE2 server to what the `server.sh` of k3s has found.
: inputs "${server_root-} ${server_unit-}"
: outputs "${server_kubelet_log-} ${server_pods-}"

if [ "$server_unit" = rke2-server ]; then
	server_pods='etcd kube-apiserver kube-controller-manager kube-scheduler cloud-controller-manager'
	server_kubelet_log=$server_root/agent/logs/kubelet.log

	# shellcheck disable=SC2329 # called by other scripts
	prepare_server() {
		# The pods' types are defined by a package, which depends on the host's own policy and so cannot be copied.
		case $(getenforce 2>/dev/null || :) in
		Enforcing | Permissive)
			if server_has selinux && modules=$(timeout 60 semodule -l 2>/dev/null) && ! printf '%s\n' "$modules" | grep -qw rke2; then
				refuse 'RKE2 is configured for SELinux, but this host does not have its policy; the server was not started' \
					'install the package rke2-selinux, then run the same command again'
			fi
			;;
		esac
		# With a hardening profile, the server exits unless both exist.
		server_has profile || return 0
		getent group etcd >/dev/null || groupadd --system etcd
		getent passwd etcd >/dev/null || useradd --system --gid etcd --no-create-home --shell /sbin/nologin etcd
	}
fi
