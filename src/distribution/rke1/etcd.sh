# shellcheck shell=sh disable=SC2034,SC2154
# One CA signs the certificates of etcd and of Kubernetes.
if [ "$deployment" = container ]; then
	ca_certificate=$cert_dir/kube-ca.pem ca_key=$cert_dir/kube-ca-key.pem
fi
