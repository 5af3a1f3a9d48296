# Defines the functions that set up a member as an operator does without an installer: binaries in /usr/local/bin, a unit
# with flags, an account, and certificates that openssl signs for a year.
: inputs "${address-} ${name-} ${peers-}"
pki=/etc/etcd/pki

create_ca() {
    mkdir -p "$pki"
    openssl req -x509 -newkey rsa:2048 -nodes -days 3650 -subj '/O=Example/CN=Example etcd CA' \
        -keyout "$pki/ca.key" -out "$pki/ca.crt"
}

# issue PATH NAME EXTENSION...: writes PATH.key and PATH.crt.
issue() {
    path=$1 subject=/O=Example/CN=$2
    shift 2
    printf '%s\n' 'keyUsage = critical, digitalSignature, keyEncipherment' "$@" >"$path.extensions"
    openssl req -new -newkey rsa:2048 -nodes -subj "$subject" -keyout "$path.key" |
        openssl x509 -req -CA "$pki/ca.crt" -CAkey "$pki/ca.key" -days 365 -extfile "$path.extensions" -out "$path.crt"
    rm "$path.extensions"
}

start_member() {
    useradd --system --no-create-home --home-dir /var/lib/etcd --shell /usr/sbin/nologin etcd
    chown root:root /usr/local/bin /usr/local/bin/etcd*
    install -d -o etcd -g etcd -m 0700 /var/lib/etcd
    for kind in server peer; do
        issue "$pki/$kind" "$name" 'extendedKeyUsage = serverAuth, clientAuth' \
            "subjectAltName = DNS:$name, DNS:localhost, IP:$address, IP:127.0.0.1"
        chown etcd:etcd "$pki/$kind.key" "$pki/$kind.crt"
    done
    cat >/etc/systemd/system/etcd.service <<END
[Unit]
Description=etcd
Wants=network-online.target
After=network-online.target

[Service]
Type=notify
User=etcd
ExecStart=/usr/local/bin/etcd \\
  --name $name \\
  --data-dir /var/lib/etcd \\
  --listen-client-urls https://$address:2379,https://127.0.0.1:2379 \\
  --advertise-client-urls https://$address:2379 \\
  --listen-peer-urls https://$address:2380 \\
  --initial-advertise-peer-urls https://$address:2380 \\
  --initial-cluster $peers \\
  --initial-cluster-token example \\
  --initial-cluster-state new \\
  --client-cert-auth \\
  --trusted-ca-file $pki/ca.crt \\
  --cert-file $pki/server.crt \\
  --key-file $pki/server.key \\
  --peer-client-cert-auth \\
  --peer-trusted-ca-file $pki/ca.crt \\
  --peer-cert-file $pki/peer.crt \\
  --peer-key-file $pki/peer.key
Restart=on-failure
RestartSec=5

[Install]
WantedBy=multi-user.target
END
    systemctl daemon-reload
    systemctl --quiet enable etcd
    systemctl start --no-block etcd
}

# Prints the archive of an API server's files, under the names that kubeadm gives them.
print_client() {
    work=$(mktemp -d)
    install -D -m 0644 "$pki/ca.crt" "$work/etcd/ca.crt"
    issue "$work/apiserver-etcd-client" kube-apiserver 'extendedKeyUsage = clientAuth'
    tar -C "$work" -c etcd/ca.crt apiserver-etcd-client.crt apiserver-etcd-client.key | base64 -w 0
    rm -r "$work"
}
