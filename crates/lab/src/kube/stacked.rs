//! Queries kubeadm's stacked etcd from the host that runs its static pod.

use crate::state::write;
use crate::{Lab, LabError};

/// A host has no `etcdctl` of its own: the one in the pod's container is used.
pub(crate) const ETCDCTL: &str = "etcdctl() {
    container=$(ctr -n k8s.io containers list -q 'labels.\"io.kubernetes.container.name\"==etcd' |
        while read -r id; do
            ctr -n k8s.io tasks list | grep -q \"^$id .*RUNNING\" && echo \"$id\" && break
        done)
    test -n \"$container\" || { echo 'no etcd container is running' >&2; return 1; }
    pki=/etc/kubernetes/pki/etcd
    ctr -n k8s.io tasks exec --exec-id \"lab-$$-$(date +%N)\" \"$container\" \\
        etcdctl --dial-timeout=20s --command-timeout=20s \\
        --endpoints=https://127.0.0.1:2379 --cacert=$pki/ca.crt \\
        --cert=$pki/healthcheck-client.crt --key=$pki/healthcheck-client.key \"$@\"
}
";

/// Prints `etcd STATE`, as systemd would say it of a unit, and `healthy` where it is.
pub(crate) const STATUS: &str = "pki=/etc/kubernetes/pki/etcd
if test ! -e /etc/kubernetes/manifests/etcd.yaml; then
    if test -e /var/lib/rrecover/stopped/etcd.yaml; then echo etcd inactive; else echo etcd absent; fi
elif pgrep -x etcd >/dev/null; then
    echo etcd active
else
    echo etcd activating
fi
curl --silent --fail --max-time 5 --cacert $pki/ca.crt --cert $pki/healthcheck-client.crt \\
    --key $pki/healthcheck-client.key https://127.0.0.1:2379/health 2>/dev/null |
    grep -q '\"health\":\"true\"' && echo healthy
";

impl Lab {
    /// Keeps a client's certificate where an external etcd's clients find theirs, so that writers
    /// work on both.
    pub(super) async fn save_stacked_client(&self, host: &str) -> Result<(), LabError> {
        let directory = self.directory().join("pki");
        std::fs::create_dir_all(&directory).map_err(LabError::file("create", &directory))?;
        for (there, here) in [
            ("ca.crt", "ca.pem"),
            ("healthcheck-client.crt", "admin-node1.pem"),
            ("healthcheck-client.key", "admin-node1-key.pem"),
        ] {
            let text = self.exec(host, &format!("cat /etc/kubernetes/pki/etcd/{there}")).await?;
            write(&directory.join(here), &text)?;
        }
        Ok(())
    }
}
