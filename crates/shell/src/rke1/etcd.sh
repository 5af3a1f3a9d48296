# shellcheck shell=sh
# Locates the CA on RKE 1, where one CA signs the certificates of both etcd and Kubernetes.
: inputs "${cert_dir-} ${deployment-}"
: outputs "${ca_certificate-} ${ca_key-}"

if [ "$deployment" = container ]; then
	ca_certificate=$cert_dir/kube-ca.pem ca_key=$cert_dir/kube-ca-key.pem
fi
