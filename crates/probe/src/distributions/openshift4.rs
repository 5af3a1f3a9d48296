//! Finds etcd and Kubernetes on OpenShift 4.

use crate::collector::{Answers, Asked};
use crate::node::Adaptation;
use rrecover_state::distribution::Distribution;
use rrecover_state::layout::{Installation, parent};

const RESOURCES: &str = "/etc/kubernetes/static-pod-resources";

pub(super) fn etcd(host: &Answers, etcd: &mut Installation) -> Asked<()> {
    if etcd.distribution == Some(Distribution::OpenShift4) {
        (etcd.is_pod, etcd.has_operator) = (true, true);
        etcd.manifest = format!("{}/etcd-pod.yaml", parent(&etcd.manifest));
        // OpenShift's own scripts move a stopped pod's manifest there, too.
        "/home/core/assets/manifests-stopped/etcd-pod.yaml".clone_into(&mut etcd.stopped_manifest);
        etcd.pod_logs.push("/var/log/pods/openshift-etcd_etcd-*/etcd/*.log".to_owned());
    }
    // The pods' certificates are on the host, whether the pods run or not.
    let ca = format!("{RESOURCES}/etcd-certs/configmaps/etcd-all-bundles/server-ca-bundle.crt");
    for path in host
        .passing("-s", &format!("{RESOURCES}/etcd-certs/secrets/etcd-all-certs/etcd-peer-*.crt"))?
    {
        etcd.clients.push([
            ca.clone(),
            path.to_owned(),
            format!("{}.key", path.trim_end_matches(".crt")),
        ]);
    }
    Ok(())
}

pub(super) fn kubernetes(host: &Answers, found: &mut Adaptation) -> Asked<()> {
    if host.passes("-d", RESOURCES)? {
        // The administrators' kubeconfig, which works when all other certificates have expired.
        found.other_kubeconfig = format!(
            "{RESOURCES}/kube-apiserver-certs/secrets/node-kubeconfigs/localhost-recovery.kubeconfig"
        );
        // Each pod of the control plane has a namespace of its own.
        found.namespace_prefix = "openshift-";
    }
    Ok(())
}
