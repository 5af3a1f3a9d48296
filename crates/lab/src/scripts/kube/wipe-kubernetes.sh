# Removes all of Kubernetes: binaries, certificates, configuration, pods and images. An etcd under systemd
# keeps running, and the data of a stacked etcd stays on disk.
set -u
systemctl disable --now --quiet kubelet 2>/dev/null
ctr -n k8s.io tasks list -q 2>/dev/null | while read -r id; do
    ctr -n k8s.io tasks kill -s KILL "$id"
done
systemctl disable --now --quiet containerd 2>/dev/null
# The kernel knows a program by its first 15 letters.
pkill -KILL -x containerd-shim
awk '$2 ~ "^/(run/containerd|var/lib/kubelet|run/netns)/" { print $2 }' /proc/mounts | sort -r |
    while read -r mounted; do umount -l "$mounted"; done
ip link delete cni0 2>/dev/null
set -e
rm -rf /etc/systemd/system/kubelet.service /etc/systemd/system/kubelet.service.d \
    /etc/systemd/system/containerd.service
systemctl daemon-reload
rm -rf /etc/kubernetes /etc/containerd /etc/cni /etc/nginx /opt/cni /root/.kube /run/containerd \
    /var/lib/cni
cd /usr/local/bin
rm -f kubeadm kubelet kubectl containerd containerd-shim-runc-v2 crictl ctr runc
for directory in /var/lib/kubelet /var/lib/containerd; do
    [ ! -d "$directory" ] || find "$directory" -mindepth 1 -delete
done
