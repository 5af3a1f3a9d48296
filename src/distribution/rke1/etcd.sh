# shellcheck shell=sh
# One CA signs the certificates of etcd and of Kubernetes.
: inputs "${cert_dir-} ${deployment-}"
: outputs "${ca_certificate-} ${ca_key-}"

if [ "$deployment" = container ]; then
	ca_certificate=$cert_dir/kube-ca.pem ca_key=$cert_dir/kube-ca-key.pem
fi
