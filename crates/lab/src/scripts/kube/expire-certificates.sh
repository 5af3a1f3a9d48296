# Makes every certificate of Kubernetes and etcd on this host expire yesterday: each is reissued by its own CA,
# with the same key, name and extensions. The caller prepends PKI and LENT, an archive with the CAs whose keys
# the host lacks. Then every process that uses one of the certificates is restarted, so that none keeps working
# with the certificate that it loaded earlier.
set -eu
umask 077
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
[ -z "$LENT" ] || echo "$LENT" | base64 -d | tar -C "$work" -x
cat >"$work/ca.cnf" <<CONFIGURATION
[ca]
default_ca = lab
[lab]
new_certs_dir = $work
database = $work/index
rand_serial = yes
default_md = sha256
policy = any
copy_extensions = copyall
unique_subject = no
[any]
organizationName = optional
commonName = optional
CONFIGURATION
: >"$work/index"
start=$(date -u -d '366 days ago' +%Y%m%d%H%M%SZ)
end=$(date -u -d '1 day ago' +%Y%m%d%H%M%SZ)

said() {
    "$@" 2>"$work/log" || {
        cat "$work/log" >&2
        return 1
    }
}

# Prints the certificate in file $1, whose key is in $2 and whose CA has the name $3, as expired.
ended() {
    ca=$PKI/$3
    [ -e "$ca.key" ] || ca=$work/$3
    said openssl x509 -x509toreq -copy_extensions copyall -in "$1" -signkey "$2" -out "$work/request"
    said openssl ca -batch -config "$work/ca.cnf" -cert "$ca.crt" -keyfile "$ca.key" -preserveDN -notext \
        -startdate "$start" -enddate "$end" -in "$work/request" -out "$work/ended"
    cat "$work/ended"
}

expire() {
    [ -e "$1.crt" ] || return 0
    ended "$1.crt" "$1.key" "$2" >"$work/new"
    cat "$work/new" >"$1.crt"
}

expire "$PKI/apiserver" ca
expire "$PKI/apiserver-kubelet-client" ca
expire "$PKI/front-proxy-client" front-proxy-ca
for name in apiserver-etcd-client etcd/server etcd/peer etcd/healthcheck-client; do
    expire "$PKI/$name" etcd/ca
done
expire /etc/etcd/pki/server etcd/ca
expire /etc/etcd/pki/peer etcd/ca
[ ! -e /etc/etcd/pki ] || systemctl restart --no-block etcd
# A dedicated host of such a unit has nothing else.
command -v kubelet >/dev/null || exit 0

for name in admin super-admin controller-manager scheduler; do
    file=/etc/kubernetes/$name.conf
    [ -e "$file" ] || continue
    for kind in certificate key; do
        sed -n "s/^ *client-$kind-data: //p" "$file" | base64 -d >"$work/$kind"
    done
    ended "$work/certificate" "$work/key" ca >"$work/new"
    data=$(base64 -w 0 "$work/new")
    sed -i "s#^\( *client-certificate-data: \).*#\1$data#" "$file"
done
[ ! -e /root/.kube/config ] || cp /etc/kubernetes/admin.conf /root/.kube/config

# A standalone kubelet has none.
if kubelet=$(readlink -e /var/lib/kubelet/pki/kubelet-client-current.pem); then
    openssl x509 -in "$kubelet" -out "$work/certificate"
    openssl pkey -in "$kubelet" -out "$work/key"
    ended "$work/certificate" "$work/key" ca >"$work/new"
    cat "$work/new" "$work/key" >"$kubelet"
fi

running() {
    ctr -n k8s.io tasks list | awk '$3 == "RUNNING" { print $1 }' | sort >"$work/tasks"
    ctr -n k8s.io containers list -q "labels.\"io.kubernetes.container.name\"==$1" | sort |
        comm -12 - "$work/tasks"
}

# The kubelet restarts these containers while it runs; after its own restart it no longer can.
systemctl start kubelet
for name in etcd kube-apiserver kube-controller-manager kube-scheduler kube-vip; do
    before=$(running $name)
    [ -n "$before" ] || continue
    ctr -n k8s.io tasks kill -s KILL "$before"
done
for name in etcd kube-apiserver kube-vip; do
    [ -e "/etc/kubernetes/manifests/$name.yaml" ] || continue
    until [ -n "$(running $name)" ]; do sleep 0.5; done
done
systemctl restart --no-block kubelet
