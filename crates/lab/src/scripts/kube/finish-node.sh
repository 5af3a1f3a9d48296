# Points this host's kubeconfigs at the API server SERVER, and sets up kubectl for root. Runs after kubeadm.
# Without SERVER, the host stays as kubeadm left it, and keeps no configuration file of kubeadm.
[ -n "$SERVER" ] || rm /etc/kubernetes/kubeadm-*
for file in admin.conf kubelet.conf; do
    [ -z "$SERVER" ] || [ ! -e "/etc/kubernetes/$file" ] ||
        sed -i "s#^\( *server: \).*#\1$SERVER#" "/etc/kubernetes/$file"
done
if [ -e /etc/kubernetes/admin.conf ]; then
    install -D -m 0600 /etc/kubernetes/admin.conf /root/.kube/config
fi
systemctl restart kubelet
