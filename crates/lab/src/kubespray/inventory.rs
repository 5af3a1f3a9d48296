//! Writes Kubespray's sample inventory with the lab's hosts and variables.

use super::{Installer, copy, read};
use crate::inventory::{bastion_group, host_line};
use crate::state::{State, write};
use crate::{Lab, LabError};

const VARIABLES: &str = include_str!("../scripts/kubespray/variables.yml");
const HARDENED: &str = include_str!("../scripts/kubespray/hardened.yml");

/// `inventory.ini` as in the sample: `etcd` is the control plane, and there is no group `k8s_cluster`.
pub(crate) fn hosts_file(state: &State, bastion: bool) -> String {
    let mut text = String::from("[etcd:children]\nkube_control_plane\n");
    for (group, members) in state.groups.named() {
        if group != "etcd" && !members.is_empty() {
            text += &format!("\n[{group}]\n");
            let hosts = members
                .iter()
                .filter_map(|name| state.hosts.iter().find(|host| host.name == *name));
            text.extend(hosts.map(|host| host_line(&state.spec, host)));
        }
    }
    if bastion { text + &bastion_group(state) } else { text }
}

/// Writes the sample's variables and the lab's own into both inventories, and returns the text of the lab's.
pub(super) async fn write_variables(
    lab: &Lab,
    installer: &Installer,
    mirror: &str,
) -> Result<String, LabError> {
    let checkout = &installer.kubespray.checkout;
    let etcd = if lab.state.spec.is_stacked() { "kubeadm" } else { "host" };
    let subnet = &lab.state.subnet;
    let own = format!("lab_mirror: {mirror}\nlab_subnet: {subnet}\netcd_deployment_type: {etcd}\n");
    // Ansible reads them in the order of their names, after the sample's.
    let mut files = vec![
        ("lab-3.yml", format!("{VARIABLES}{own}")),
        ("lab-4-files.json", read(&installer.mirror.join("variables.json"))?),
    ];
    if installer.kubespray.hardened {
        let path = checkout.join("docs/operations/hardening.md");
        let guide = read(&path)?;
        let example = guide.split("```").find_map(|block| block.strip_prefix("yaml\n"));
        let missing = || LabError::invalid(format!("`{}` has no YAML example", path.display()));
        files.push(("lab-1-guide.yml", example.ok_or_else(missing)?.to_owned()));
        files.push(("lab-2-hardened.yml", HARDENED.to_owned()));
    }
    for inventory in [lab.inventory_path(), lab.direct_inventory_path()] {
        copy(&checkout.join("inventory/sample/group_vars"), &inventory).await?;
        for (name, text) in &files {
            write(&inventory.join("group_vars/k8s_cluster").join(name), text)?;
        }
    }
    Ok(files.into_iter().map(|(_, text)| text).collect())
}
