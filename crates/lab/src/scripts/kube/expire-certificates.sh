# Makes every certificate that Kubernetes issued for this node expire yesterday: each is reissued by its own CA,
# with the same key, name and extensions. The caller prepends PKI and LENT, which on a worker is an archive with
# the CA's key. Then every process that uses one of the certificates is restarted, so that none keeps working
# with the certificate that it loaded earlier.
set -eu
umask 077
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
if [ -n "$LENT" ]; then
    PKI=$work
    echo "$LENT" | base64 -d | tar -C "$PKI" -x
fi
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

# Prints the certificate in file $1, whose key is in $2 and whose authority is $3, as ended.
ended() {
    said openssl x509 -x509toreq -copy_extensions copyall -in "$1" -signkey "$2" -out "$work/request"
    said openssl ca -batch -config "$work/ca.cnf" -cert "$3.crt" -keyfile "$3.key" -preserveDN -notext \
        -startdate "$start" -enddate "$end" -in "$work/request" -out "$work/ended"
    cat "$work/ended"
}

expire() {
    [ -e "$1.crt" ] || return 0
    ended "$1.crt" "$1.key" "$2" >"$work/new"
    cat "$work/new" >"$1.crt"
}

expire "$PKI/apiserver" "$PKI/ca"
expire "$PKI/apiserver-kubelet-client" "$PKI/ca"
expire "$PKI/front-proxy-client" "$PKI/front-proxy-ca"
for name in apiserver-etcd-client etcd/server etcd/peer etcd/healthcheck-client; do
    expire "$PKI/$name" "$PKI/etcd/ca"
done

for file in /etc/kubernetes/admin.conf /etc/kubernetes/controller-manager.conf /etc/kubernetes/scheduler.conf; do
    [ -e "$file" ] || continue
    for kind in certificate key; do
        sed -n "s/^ *client-$kind-data: //p" "$file" | base64 -d >"$work/$kind"
    done
    ended "$work/certificate" "$work/key" "$PKI/ca" >"$work/new"
    data=$(base64 -w 0 "$work/new")
    sed -i "s#^\( *client-certificate-data: \).*#\1$data#" "$file"
done
[ ! -e /root/.kube/config ] || cp /etc/kubernetes/admin.conf /root/.kube/config

kubelet=$(readlink -f /var/lib/kubelet/pki/kubelet-client-current.pem)
openssl x509 -in "$kubelet" -out "$work/certificate"
openssl pkey -in "$kubelet" -out "$work/key"
ended "$work/certificate" "$work/key" "$PKI/ca" >"$work/new"
cat "$work/new" "$work/key" >"$kubelet"

running() {
    ctr -n k8s.io tasks list | awk '$3 == "RUNNING" { print $1 }' | sort >"$work/tasks"
    ctr -n k8s.io containers list -q "labels.\"io.kubernetes.container.name\"==$1" | sort |
        comm -12 - "$work/tasks"
}

# The kubelet restarts these containers while it runs; after its own restart it no longer can.
systemctl start kubelet
for name in etcd kube-apiserver kube-controller-manager kube-scheduler; do
    before=$(running $name)
    [ -n "$before" ] || continue
    ctr -n k8s.io tasks kill -s KILL "$before"
done
for name in etcd kube-apiserver; do
    [ -e "/etc/kubernetes/manifests/$name.yaml" ] || continue
    until [ -n "$(running $name)" ]; do sleep 0.5; done
done
systemctl restart --no-block kubelet
