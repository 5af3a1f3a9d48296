//! Defines the scripts that inject faults into a Kubernetes host.

use super::config::Layout;
use crate::Spec;

/// kubelet stopped. Pods go on.
pub(crate) const STOP_KUBELET: &str = "systemctl stop kubelet";

/// The API server restarts for ever.
pub(crate) const CRASH_API_SERVER: &str = include_str!("../scripts/kube/crash-apiserver.sh");

/// Nothing of Kubernetes is left.
pub(crate) const WIPE_KUBERNETES: &str = include_str!("../scripts/kube/wipe-kubernetes.sh");

/// Starts whatever of a container runtime, kubelet and etcd a host has.
pub(crate) const START_ALL: &str = "
for unit in etcd containerd crio cri-dockerd kubelet; do
    test ! -e /etc/systemd/system/$unit.service || systemctl start --no-block $unit
done
test ! -e /usr/lib/systemd/system/kubelet.service || systemctl start --no-block containerd kubelet
test ! -e /var/lib/rrecover/stopped/etcd.yaml ||
    mv /var/lib/rrecover/stopped/etcd.yaml /etc/kubernetes/manifests/etcd.yaml
";

/// Stops the pod by taking its manifest away.
pub(crate) const STOP_ETCD_POD: &str = "set -e
mkdir -p /var/lib/rrecover/stopped
mv /etc/kubernetes/manifests/etcd.yaml /var/lib/rrecover/stopped/etcd.yaml
while pgrep -x etcd >/dev/null; do sleep 0.2; done
";

/// Follows a script that begins with [`STOP_ETCD_POD`].
pub(crate) const START_ETCD_POD: &str =
    "mv /var/lib/rrecover/stopped/etcd.yaml /etc/kubernetes/manifests/etcd.yaml\n";

/// Runs after [`STOP_ETCD_POD`], and deletes etcd's certificates, manifest and data.
pub(crate) const WIPE_ETCD_POD: &str = "
rm -rf /var/lib/rrecover/stopped/etcd.yaml /etc/kubernetes/pki/etcd \\
    /etc/kubernetes/pki/apiserver-etcd-client.crt /etc/kubernetes/pki/apiserver-etcd-client.key
find /var/lib/etcd -mindepth 1 -delete
";

/// Prints what a worker needs to sign certificates.
pub(crate) fn lend_authority(spec: &Spec) -> String {
    let directory = Layout::of(spec).certificates();
    format!("tar -C {directory} -c ca.crt ca.key | base64 -w 0")
}

/// Returns the script that expires a host's certificates. `lent` is an archive with the CAs whose keys it lacks.
pub(crate) fn expire_certificates(spec: &Spec, lent: &str) -> String {
    let script = include_str!("../scripts/kube/expire-certificates.sh");
    format!("PKI={}\nLENT={lent}\n{script}", Layout::of(spec).certificates())
}
