# Makes every certificate that openshift-ansible, RKE, k3s, RKE2 or k0s issued for this host expire yesterday. Each is
# reissued by its own CA, with the same key, name and extensions.
set -eu
umask 077
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
printf '%s\n' '[ca]' 'default_ca = lab' '[lab]' "new_certs_dir = $work" "database = $work/index" 'rand_serial = yes' \
	'default_md = sha256' 'policy = any' 'copy_extensions = copyall' 'unique_subject = no' \
	'[any]' 'organizationName = optional' 'commonName = optional' >"$work/ca.cnf"
: >"$work/index"

# expire CERTIFICATE KEY AUTHORITY ITS-KEY
expire() {
	openssl x509 -x509toreq -copy_extensions copyall -in "$1" -signkey "$2" -out "$work/request" 2>/dev/null
	openssl ca -batch -config "$work/ca.cnf" -cert "$3" -keyfile "$4" -preserveDN -notext \
		-startdate "$(date -u -d '366 days ago' +%Y%m%d%H%M%SZ)" \
		-enddate "$(date -u -d '1 day ago' +%Y%m%d%H%M%SZ)" -in "$work/request" -out "$work/ended" 2>/dev/null
	cat "$work/ended" >"$1"
}

if [ -d /etc/origin/master ]; then
	cd /etc/origin/master
	for one in /etc/etcd/server /etc/etcd/peer master.etcd-client master.server admin; do
		expire "$one.crt" "$one.key" ca.crt ca.key
	done
	sed -i "s#\(client-certificate-data: \).*#\1$(base64 -w 0 admin.crt)#" admin.kubeconfig
	systemctl --no-block restart etcd origin-master-api
elif cd /var/lib/rancher/*/server/tls/etcd 2>/dev/null; then
	expire server-client.crt server-client.key server-ca.crt server-ca.key
	expire client.crt client.key server-ca.crt server-ca.key
	expire peer-server-client.crt peer-server-client.key peer-ca.crt peer-ca.key
elif [ -d /var/lib/k0s/pki/etcd ]; then
	cd /var/lib/k0s/pki/etcd
	for one in server peer; do
		expire $one.crt $one.key ca.crt ca.key
	done
else
	cd /etc/kubernetes/ssl
	[ -e kube-ca-key.pem ] || { echo 'only a control plane has the key of the CA' >&2 && exit 1; }
	for key in kube-*-key.pem; do
		case $key in
		*-ca-key.pem) continue ;;
		*-proxy-client-key.pem) ca=kube-apiserver-requestheader-ca ;;
		*) ca=kube-ca ;;
		esac
		expire "${key%-key.pem}.pem" "$key" "$ca.pem" "$ca-key.pem"
	done
	docker ps --quiet --filter 'name=^(etcd|kube)' | xargs docker restart --time 1
fi
