# shellcheck shell=sh
# Has kubeadm create the keys and signing requests of a new control plane in `pending`, unless an earlier run has.
# Prints `---- FILE CA` and the request for each file whose CA has no key here. FILE is below `pending`, and CA below
# `certs`. Standard input: kubeadm's configuration for the new host.
: inputs "${certs-} ${pending-}"

set -eu
umask 077
if [ ! -d "$pending" ]; then
	rm -rf "$pending.new"
	mkdir -p "$pending.new"
	cat >"$pending.new/config.yaml"
	kubeadm certs generate-csr --config "$pending.new/config.yaml" --cert-dir "$pending.new/pki" \
		--kubeconfig-dir "$pending.new" >/dev/null </dev/null
	mv "$pending.new" "$pending"
fi
cd "$pending"
for request in pki/*.csr pki/etcd/*.csr ./*.conf.csr; do
	case $request in
	*'*'* | *super-admin*) continue ;;
	*etcd*) ca=etcd/ca ;;
	*front-proxy*) ca=front-proxy-ca ;;
	*) ca=ca ;;
	esac
	[ ! -f "$certs/$ca.key" ] || continue
	file=${request#./}
	printf -- '---- %s %s\n' "${file%.csr}" "$ca.crt"
	cat "$request"
done
