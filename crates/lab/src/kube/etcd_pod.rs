//! Queries kubeadm's etcd from the host that runs its static pod.

use crate::state::write;
use crate::{Lab, LabError, Spec};

/// A host has no `etcdctl` of its own: the one in the pod's container is used.
const ETCDCTL: &str = "etcdctl() {
    container=$(ctr -n k8s.io containers list -q 'labels.\"io.kubernetes.container.name\"==etcd' |
        while read -r id; do
            ctr -n k8s.io tasks list | grep -q \"^$id .*RUNNING\" && echo \"$id\" && break
        done)
    test -n \"$container\" || { echo 'no etcd container is running' >&2; return 1; }
    pki=/etc/kubernetes/pki/etcd
    ctr -n k8s.io tasks exec --exec-id \"lab-$$-$(date +%N)\" \"$container\" \\
        etcdctl --dial-timeout=20s --command-timeout=20s \\
        --endpoints=$client_url --cacert=$pki/ca.crt \\
        --cert=$pki/healthcheck-client.crt --key=$pki/healthcheck-client.key \"$@\"
}
";

/// Prints `etcd STATE`, as systemd would say it of a unit, and `healthy` where it is.
const STATUS: &str = "pki=/etc/kubernetes/pki/etcd
if test ! -e /etc/kubernetes/manifests/etcd.yaml; then
    if test -e /var/lib/rrecover/stopped/etcd.yaml; then echo etcd inactive; else echo etcd absent; fi
elif pgrep -x etcd >/dev/null; then
    echo etcd active
else
    echo etcd activating
fi
curl --silent --fail --max-time 5 --cacert $pki/ca.crt --cert $pki/healthcheck-client.crt \\
    --key $pki/healthcheck-client.key $client_url/health 2>/dev/null |
    grep -q '\"health\":\"true\"' && echo healthy
";

/// Returns the script that defines `etcdctl` on a member.
pub(crate) fn etcdctl(spec: &Spec) -> String {
    client_url(spec) + ETCDCTL
}

/// Returns the script that prints the state of a member's pod.
pub(crate) fn status(spec: &Spec) -> String {
    client_url(spec) + STATUS
}

/// On a dedicated host, etcd does not listen on the loopback address. Tests may change the host's own.
fn client_url(spec: &Spec) -> String {
    let address = if spec.is_stacked() { "127.0.0.1" } else { "$(hostname -I | cut -d ' ' -f 1)" };
    format!("client_url=https://{address}:2379\n")
}

impl Lab {
    /// Keeps the client certificate of a control plane's API server where Kubespray's layout has one, so that writers
    /// work on both.
    pub(super) async fn save_etcd_client(&self, host: &str) -> Result<(), LabError> {
        let directory = self.directory().join("pki");
        std::fs::create_dir_all(&directory).map_err(LabError::file("create", &directory))?;
        for (there, here) in [
            ("etcd/ca.crt", "ca.pem"),
            ("apiserver-etcd-client.crt", "admin-node1.pem"),
            ("apiserver-etcd-client.key", "admin-node1-key.pem"),
        ] {
            let text = self.exec(host, &format!("cat /etc/kubernetes/pki/{there}")).await?;
            write(&directory.join(here), &text)?;
        }
        Ok(())
    }
}
