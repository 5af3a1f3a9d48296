//! Refuses a join through an address that the API server's certificate does not have.

use super::draft::{DecisionBuilder, RefusalBuilder};
use rrecover_diagnosis::etcd_view::EtcdView;
use rrecover_state::url::host_of;
use std::net::IpAddr;

/// The inventory may have only the address for SSH. kubeadm would reject the certificate, but only after the run has
/// deleted the node and reset its host. A restore goes ahead, because it brings the API back before any join.
pub(super) fn certified(
    view: &EtcdView<'_>,
    draft: &DecisionBuilder,
) -> Result<(), RefusalBuilder> {
    let refusal = || {
        let kube = draft.kube.as_ref().filter(|it| it.joining.iter().any(|node| !node.joined))?;
        let server =
            kube.api_servers.iter().find(|it| Some(&it.name) == kube.coordinator.as_ref())?;
        let (host, address) =
            (&server.name, host_of(&server.address).parse::<IpAddr>().ok()?.to_string());
        let facts = &view.status.hosts.get(host)?.kube()?.facts;
        let manifest = facts.manifests_of("kube-apiserver").next()?;
        let own = manifest.flags.get("advertise-address").filter(|own| **own != address)?;
        let path = manifest.on_host(manifest.flags.get("tls-cert-file")?)?;
        (!facts.inputs.files.get(&path)?.identities.first()?.names.contains(&address))
            .then_some(())?;
        let reason =
            format!("no host can join through {address}, the inventory's address of {host}");
        let seen = format!(
            "{host}: the API server advertises {own}, and {path} is not valid for {address}"
        );
        let remedy = format!(
            "give each host its address in the cluster in the inventory, such as `ip={own}` for {host}"
        );
        Some(RefusalBuilder::new("P22", reason).seen([seen]).remedy(remedy))
    };
    refusal().filter(|_| draft.etcd.restore.is_none()).map_or(Ok(()), Err)
}
