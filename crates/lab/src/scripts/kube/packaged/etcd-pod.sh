# Defines the functions that set up a member as kubeadm's static pod, under a kubelet that belongs to no cluster. The
# caller prepends lines that write the configuration of both.
configuration=/root/kubeadmcfg.yaml

phase() { kubeadm init phase "$@" --config "$configuration" </dev/null >&2; }

create_ca() { phase certs etcd-ca; }

start_member() {
    drop_ins=/etc/systemd/system/kubelet.service.d
    printf '%s\n' '[Service]' ExecStart= "ExecStart=/usr/bin/kubelet --config=$drop_ins/kubelet.conf" Restart=always \
        >"$drop_ins/20-etcd-service-manager.conf"
    for certificate in etcd-server etcd-peer etcd-healthcheck-client apiserver-etcd-client; do
        phase certs "$certificate"
    done
    phase etcd local
    systemctl daemon-reload
    systemctl restart kubelet
}

# Prints the archive of an API server's files.
print_client() {
    tar -C /etc/kubernetes/pki -c etcd/ca.crt apiserver-etcd-client.crt apiserver-etcd-client.key | base64 -w 0
}
