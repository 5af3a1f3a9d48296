# shellcheck shell=sh
# Renews what kubeadm issued to this control plane. Follows keep.sh.
: inputs "${bin_dir-} ${certs-} ${config-}"

PATH=$bin_dir:$PATH
unset http_proxy https_proxy all_proxy HTTP_PROXY HTTPS_PROXY ALL_PROXY

# Up to 1.19 the command was not settled yet.
case $(kubeadm version -o short) in
v1.1[0-9].*) set -- alpha certs ;;
*) set -- certs ;;
esac
# It takes the settings from the cluster where that answers, and else kubeadm's defaults.
kubeadm "$@" renew all --cert-dir "$certs" >&2

# Root's kubeconfig is a copy of admin.conf, unless somebody made it another one.
same() {
	for one; do sed -e '/^ *client-certificate-data: /d' -e '/^ *client-key-data: /d' "$one" | cksum; done |
		uniq | wc -l
}
if [ -f /root/.kube/config ] && [ "$(same "$config/admin.conf" /root/.kube/config)" -eq 1 ]; then
	cat "$config/admin.conf" >/root/.kube/config
fi
