//! The default paths and ports of Kubespray and kubeadm. They apply only if neither the host nor the inventory has a value.

pub(crate) const CONFIG_DIR: &str = "/etc/kubernetes";
pub const BIN_DIR: &str = "/usr/local/bin";
pub const API_PORT: u16 = 6443;
/// kubeadm writes the kubelet's configuration and certificates here, whatever the kubelet's `--root-dir`.
pub const KUBELET_DIR: &str = "/var/lib/kubelet";
pub const POD_LOG_DIR: &str = "/var/log/pods";
pub const CNI_DIR: &str = "/opt/cni/bin";

pub const ETCD_DATA_DIR: &str = "/var/lib/etcd";
pub const ETCD_CLIENT_PORT: u16 = 2379;
pub const ETCD_PEER_PORT: u16 = 2380;

/// Paths, each with the service that must be restarted when a file there changes.
pub const READ_BY: [(&str, &str); 14] = [
    ("/etc/default/etcd", "etcd"),
    ("/etc/etcd", "etcd"),
    ("/etc/etcd.env", "etcd"),
    ("/etc/ssl/etcd", "etcd"),
    ("/etc/containerd", "containerd"),
    ("/etc/crio", "crio"),
    ("/etc/docker", "docker"),
    ("/etc/default/kubelet", "kubelet"),
    ("/etc/sysconfig/kubelet", "kubelet"),
    ("/etc/kubernetes/kubelet.env", "kubelet"),
    ("/etc/kubernetes/kubelet.conf", "kubelet"),
    ("/etc/kubernetes/kubelet-config.yaml", "kubelet"),
    ("/var/lib/kubelet", "kubelet"),
    ("/etc/haproxy", "haproxy"),
];
