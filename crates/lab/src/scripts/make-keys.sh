# Writes the login key and, in pki/, the etcd certificates as Kubespray names and signs them. Runs in its own
# container with the lab's directory at /lab. Arguments: NAME=ADDRESS for each member, and NAME for each host
# that is only a client.
set -eu
umask 077
cd /lab

ssh-keygen -q -t ed25519 -N '' -C rrecover-lab -f key

[ $# -gt 0 ] || exit 0
mkdir -p pki
cd pki
names='DNS:localhost,DNS:etcd.kube-system.svc.cluster.local,DNS:etcd.kube-system.svc'
names="$names,DNS:etcd.kube-system,DNS:etcd,IP:127.0.0.1,IP:::1"
for host; do
    case $host in
        *=*) names="$names,DNS:${host%%=*},IP:${host#*=}" ;;
    esac
done
cat >extensions <<EXTENSIONS
basicConstraints = CA:FALSE
keyUsage = nonRepudiation, digitalSignature, keyEncipherment
extendedKeyUsage = clientAuth, serverAuth
subjectKeyIdentifier = hash
authorityKeyIdentifier = keyid:always,issuer
subjectAltName = $names
EXTENSIONS

days=36500
openssl req -x509 -newkey rsa:2048 -nodes -keyout ca-key.pem -out ca.pem -days $days \
    -subj /CN=etcd-ca 2>/dev/null

# An RSA key for each certificate would take longer than all the rest of the boot. kubeadm reads others only in the
# form that `ecparam` writes.
issue() {
    openssl ecparam -genkey -noout -name prime256v1 -out "$1-$2-key.pem"
    openssl req -new -key "$1-$2-key.pem" -subj "/CN=etcd-$1-$2" |
        openssl x509 -req -CA ca.pem -CAkey ca-key.pem -days $days \
            -set_serial "0x$(tr -d - </proc/sys/kernel/random/uuid)" \
            -extfile extensions -out "$1-$2.pem" 2>/dev/null
}
for host; do
    case $host in
        *=*) kinds='member admin node' ;;
        *) kinds=node ;;
    esac
    for kind in $kinds; do
        issue "$kind" "${host%%=*}" &
    done
    wait
done
for certificate in member-*.pem admin-*.pem node-*.pem; do
    case $certificate in
        *-key.pem) ;;
        *) openssl verify -CAfile ca.pem "$certificate" >/dev/null ;;
    esac
done
rm extensions
chmod 0640 ./*
