//! Finds etcd and Kubernetes on OpenShift 3.

use crate::collector::{Answers, Asked, all};
use crate::member::installation::find_manifest;
use crate::node::Adaptation;
use crate::parts::Inspector;
use rrecover_state::distribution::{Deployment, Distribution};
use rrecover_state::layout::{Installation, KubeLayout, parent};

const CONFIG: &str = "/etc/origin";

fn kubelet_units() -> &'static [&'static str] {
    Distribution::Okd3.conventions().kubelet_units
}

impl Inspector<'_> {
    /// Returns the units, the binaries and the scripts of OpenShift 3's services, which come with packages.
    pub fn packaged_services(&self) -> Vec<String> {
        if !self.is("-d", CONFIG) {
            return Vec::new();
        }
        let patterns = ["origin-*.service", "atomic-openshift*.service", "etcd.service"];
        let listed = self.lines("systemctl list-unit-files --no-legend", patterns).iter();
        let units = listed.filter_map(|it| it.split(' ').next()).map(|it| self.unit(it));
        let files = units.flat_map(|it| it.binaries().chain(it.fragment()));
        files.chain(self.passing("-f", "/usr/local/bin/master-*")).map(str::to_owned).collect()
    }
}

/// On masters of 3.10 and later, etcd is a static pod that is configured like a unit.
pub(super) fn etcd(host: &Answers, etcd: &mut Installation) -> Asked<()> {
    if !etcd.manifest.starts_with(&format!("{CONFIG}/")) {
        return Ok(());
    }
    // Operators know this directory for stopped pods.
    etcd.stopped_manifest = format!("{}-stopped/etcd.yaml", parent(&etcd.manifest));
    etcd.pod_logs.push("/var/log/containers/master-etcd-*_etcd-*.log".to_owned());
    let manifest = find_manifest(host, etcd);
    let units = all(kubelet_units().iter().map(|it| Ok(host.unit(it)?.exists().then_some(*it))))?;
    if let Some(unit) = units.into_iter().flatten().next_back() {
        unit.clone_into(&mut etcd.kubelet_unit);
        etcd.is_pod |= etcd.is(Deployment::Host) && manifest?.is_some();
    }
    Ok(())
}

/// A master's kubeconfig points at its own API server. That and kubectl predate Kubernetes 1.16.
pub(super) fn kubernetes(
    host: &Answers,
    layout: &KubeLayout,
    etcd_certs: &str,
    found: &mut Adaptation,
) -> Asked<()> {
    let (config, certs) = (&layout.config_dir, &layout.kube_cert_dir);
    let kubeconfig = format!("{config}/master/openshift-master.kubeconfig");
    found.old_kubeconfig = host.is_file(&kubeconfig)?.then_some(kubeconfig);
    if config.value == CONFIG {
        found.api_server_file = format!("{config}/master/master-config.yaml");
        (found.api_server_process, found.kubelet_units) = ("openshift", kubelet_units());
        // Its load balancers have lines for the routers, too, which are removed by a node's name.
        found.has_shared_balancer = true;
        found.certificates = vec![
            format!("{config}/master/*.crt"),
            format!("{etcd_certs}/*.crt"),
            format!("{etcd_certs}/ca/ca.crt"),
            format!("{certs}/certificates/kubelet-server-current.pem"),
        ];
    }
    Ok(())
}
