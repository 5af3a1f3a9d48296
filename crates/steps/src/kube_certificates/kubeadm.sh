# shellcheck shell=sh
# Renews the certificates that kubeadm issued to this control plane. Runs after keep.sh.
: inputs "${certs-} ${config-}"

# Up to 1.19, the command was `kubeadm alpha certs`.
case $(kubeadm version -o short) in
v1.1[0-9].*) set -- alpha certs ;;
*) set -- certs ;;
esac
# kubeadm reads its configuration from the cluster if that is reachable, and otherwise uses its defaults.
kubeadm "$@" renew all --cert-dir "$certs" >&2

# Update root's kubeconfig only if it equals admin.conf apart from the client certificate and key.
if [ -f /root/.kube/config ] &&
	[ "$(without_client "$config/admin.conf" | cksum)" = "$(without_client /root/.kube/config | cksum)" ]; then
	cat "$config/admin.conf" >/root/.kube/config
fi
