//! Writes the lab's Kubespray-style inventory and its OpenSSH files.

use super::state::{Host, Role, State, write};
use super::{Flavour, LabError, Spec, kubespray, rke1};
use std::path::Path;

/// The directories and files that describe how to reach the lab.
pub(super) const WRITTEN: [&str; 4] =
    ["inventory", "inventory-direct", "known_hosts", "ssh_config"];

/// Rewrites all of [`WRITTEN`].
pub(super) fn write_all(directory: &Path, state: &State) -> Result<(), LabError> {
    let variables = all_variables(directory, state);
    for (name, bastion) in [("inventory", true), ("inventory-direct", false)] {
        let inventory = directory.join(name);
        let groups = inventory.join("group_vars/all");
        std::fs::create_dir_all(&groups).map_err(LabError::file("create", &groups))?;
        if state.spec.kubespray.is_some() {
            let hosts = kubespray::inventory::hosts_file(state, bastion);
            write(&inventory.join("inventory.ini"), &hosts)?;
            write(&groups.join("lab.yml"), &variables)?;
            continue;
        }
        let (name, text) = match state.spec.flavour {
            Flavour::Rke1 => ("cluster.yml", rke1::cluster_file(directory, state, bastion)),
            Flavour::K0s => ("k0sctl.yaml", k0sctl_file(directory, state, bastion)),
            _ => ("inventory.ini", hosts_file(state, bastion)),
        };
        write(&inventory.join(name), &text)?;
        write(&groups.join("all.yml"), &variables)?;
        if state.spec.flavour.is_plain_kubeadm() {
            continue;
        }
        write(&inventory.join("group_vars/etcd.yml"), &etcd_variables(&state.spec))?;
        if state.spec.kubernetes.is_some() && !state.spec.flavour.is_foreign() {
            let path = inventory.join("group_vars/k8s_cluster.yml");
            write(&path, &super::kube::inventory_variables(&state.spec))?;
        }
    }
    write_ssh_files(directory, state)
}

/// Writes what OpenSSH needs. The inventories are left alone: the operator may have edited them.
pub(super) fn write_ssh_files(directory: &Path, state: &State) -> Result<(), LabError> {
    write(&directory.join("known_hosts"), &known_hosts(state))?;
    write(&directory.join("ssh_config"), &ssh_config(directory, state))
}

/// Adds a host to the group `all` of both inventories, and keeps every other line. The files of RKE and k0sctl have no
/// place for a host without a role.
pub(super) fn add_host(directory: &Path, spec: &Spec, host: &Host) -> Result<(), LabError> {
    for name in ["inventory", "inventory-direct"] {
        let path = directory.join(name).join("inventory.ini");
        if path.exists() {
            let text = std::fs::read_to_string(&path).map_err(LabError::file("read", &path))?;
            write(&path, &with_host(&text, &host_line(spec, host)))?;
        }
    }
    Ok(())
}

/// The text of an INI inventory with one more line at the end of `[all]`, or in a new such section.
fn with_host(text: &str, line: &str) -> String {
    match text.find("[all]\n").map(|at| text.split_at(at)) {
        Some((before, all)) if all.contains("\n\n[") && all.find("\n\n[") < all.find("\n[") => {
            before.to_owned() + &all.replacen("\n\n[", &format!("\n{line}\n["), 1)
        }
        _ => format!("{text}\n[all]\n{line}"),
    }
}

/// A host with its variables, as a line of an INI inventory.
pub(super) fn host_line(spec: &Spec, host: &Host) -> String {
    let Host { name, address, .. } = host;
    if spec.flavour.is_plain_kubeadm() {
        return format!("{name} ansible_host={address}\n");
    }
    let six = if spec.ipv6 { "6" } else { "" };
    let line = format!("{name} ansible_host={address} ip{six}={address} access_ip{six}={address}");
    if spec.flavour.is_foreign() {
        return line + "\n";
    }
    format!("{line} etcd_member_name={}\n", host.member_name())
}

/// The section of an INI inventory that names the bastion.
pub(super) fn bastion_group(state: &State) -> String {
    let bastion = state.hosts.iter().find(|host| host.role == Role::Bastion);
    bastion.map_or_else(String::new, |host| {
        format!("\n[bastion]\n{} ansible_host={}\n", host.name, host.address)
    })
}

/// `inventory.ini`, with the bastion in front or reaching every host directly.
fn hosts_file(state: &State, bastion: bool) -> String {
    let mut text = String::from("[all]\n");
    for host in state.hosts.iter().filter(|host| !host.role.is_in_front()) {
        text += &host_line(&state.spec, host);
    }
    if bastion {
        text += &bastion_group(state);
    }
    for host in state.hosts.iter().filter(|host| host.role == Role::Balancer) {
        text += &format!("\n[lb]\n{} ansible_host={}\n", host.name, host.address);
    }
    let is_okd = state.spec.flavour == Flavour::Okd3;
    for (group, members) in state.groups.named() {
        if (is_okd && group.contains("kube"))
            || (state.spec.flavour.is_plain_kubeadm()
                && state.spec.is_stacked()
                && group.contains("etcd"))
        {
            continue;
        }
        text += &format!("\n[{group}]\n");
        for member in members {
            text += &format!("{member}\n");
        }
    }
    if is_okd {
        let those = |wanted: &dyn Fn(&Host) -> bool| -> String {
            let hosts = state.hosts.iter().filter(|host| wanted(host));
            hosts.map(|host| format!("{}\n", host.name)).collect::<Vec<_>>().concat()
        };
        let masters = those(&|host| host.member || host.role == Role::ControlPlane);
        let nodes = those(&|host| host.role.is_node());
        text += &format!("\n[masters]\n{masters}\n[nodes]\n{nodes}");
        return text + "\n[OSEv3:children]\nmasters\nnodes\netcd\n";
    }
    if state.spec.flavour == Flavour::Rke2 {
        let text = text.replace("\n[etcd]\n", "\n[rke2_servers]\n");
        return text + "\n[rke2_agents]\n\n[rke2_cluster:children]\nrke2_servers\nrke2_agents\n";
    }
    if state.spec.flavour == Flavour::K3s {
        let text = text.replace("\n[etcd]\n", "\n[server]\n");
        return text + "\n[agent]\n\n[k3s_cluster:children]\nserver\nagent\n";
    }
    if state.spec.flavour == Flavour::Microshift {
        return text.replace("\n[etcd]\n", "\n[microshift]\n");
    }
    text + "\n[k8s_cluster:children]\nkube_control_plane\nkube_node\n"
}

/// `k0sctl.yaml`, from which k0sctl builds clusters.
fn k0sctl_file(directory: &Path, state: &State, bastion: bool) -> String {
    let key = format!("user: rrecover, keyPath: {}/key", directory.display());
    let bastions = state.hosts.iter().filter(|host| bastion && host.role == Role::Bastion);
    let bastion = bastions.map(|host| format!(", bastion: {{address: {}, {key}}}", host.address));
    let bastion = bastion.collect::<Vec<_>>().concat();
    let hosts = state.hosts.iter().filter(|host| state.groups.etcd.contains(&host.name));
    let hosts = hosts.map(|Host { name, address, .. }| {
        format!(
            "  - role: controller\n    hostname: {name}\n    ssh: {{address: {address}, {key}{bastion}}}\n"
        )
    });
    let head = "apiVersion: k0sctl.k0sproject.io/v1beta1\nkind: Cluster\nspec:\n  hosts:\n";
    head.to_owned() + &hosts.collect::<Vec<_>>().concat()
}

fn all_variables(directory: &Path, state: &State) -> String {
    let directory = directory.display();
    let deployment = match &state.spec {
        spec if spec.is_stacked() => "kubeadm",
        spec if spec.flavour == Flavour::Docker => "docker",
        _ => "host",
    };
    let balancer = state.hosts.iter().find(|host| host.role == Role::Balancer);
    let balancer = balancer.map_or_else(String::new, |host| {
        format!("\nloadbalancer_apiserver:\n  address: {}\n  port: 6443\n", host.address)
    });
    let login = format!(
        "---\n\
         ansible_user: rrecover\n\
         ansible_become: true\n\
         ansible_ssh_private_key_file: {directory}/key\n\
         ansible_ssh_common_args: >-\n  \
           -o UserKnownHostsFile={directory}/known_hosts -o StrictHostKeyChecking=yes\n"
    );
    match state.spec.flavour {
        Flavour::Okd3 => return login + "openshift_deployment_type: origin\n",
        Flavour::Kubespray | Flavour::Docker => {}
        _ => return login,
    }
    login
        + &format!(
            "\n\
         bin_dir: /usr/local/bin\n\
         etcd_deployment_type: {deployment}\n\
         etcd_data_dir: /var/lib/etcd\n\
         etcd_events_cluster_enabled: {}\n\
         ipv4_stack: {}\n\
         ipv6_stack: {}\n\
         {balancer}",
            state.spec.events, !state.spec.ipv6, state.spec.ipv6
        )
}

fn etcd_variables(spec: &Spec) -> String {
    format!(
        "---\n\
         etcd_version: v{}\n\
         etcd_compaction_retention: \"8\"\n\
         etcd_metrics: basic\n\
         etcd_quota_backend_bytes: \"2147483648\"\n",
        spec.etcd_version.number()
    )
}

fn known_hosts(state: &State) -> String {
    let mut text = String::new();
    for host in &state.hosts {
        for key in state.host_keys.get(&host.name).into_iter().flatten() {
            text += &format!("{} {key}\n", host.address);
        }
    }
    text
}

fn ssh_config(directory: &Path, state: &State) -> String {
    let mut text = String::new();
    for host in &state.hosts {
        text += &format!("Host {}\n    HostName {}\n", host.name, host.address);
        if host.role != Role::Bastion {
            text += "    ProxyJump bastion\n";
        }
    }
    let directory = directory.display();
    text + &format!(
        "Host *\n    User rrecover\n    IdentityFile {directory}/key\n    IdentitiesOnly yes\n    \
         UserKnownHostsFile {directory}/known_hosts\n    StrictHostKeyChecking yes\n"
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Groups;

    fn state() -> State {
        let host = |name: &str, address: &str, role, number| Host {
            name: name.to_owned(),
            address: address.to_owned(),
            role,
            member: role == Role::Member,
            number,
        };
        let hosts = vec![
            host("bastion", "10.0.0.10", Role::Bastion, 0),
            host("node1", "10.0.0.11", Role::Member, 1),
            host("node2", "10.0.0.12", Role::Spare, 2),
        ];
        let mut state =
            State::new(Spec::new("x"), "10.0.0.0/24".to_owned(), "image".to_owned(), hosts);
        state.host_keys.insert("node1".to_owned(), vec!["ssh-ed25519 AAAA".to_owned()]);
        state
    }

    #[test]
    fn the_inventory_is_what_kubespray_would_have() {
        insta::assert_snapshot!(hosts_file(&state(), true), @"
        [all]
        node1 ansible_host=10.0.0.11 ip=10.0.0.11 access_ip=10.0.0.11 etcd_member_name=etcd1
        node2 ansible_host=10.0.0.12 ip=10.0.0.12 access_ip=10.0.0.12 etcd_member_name=etcd2

        [bastion]
        bastion ansible_host=10.0.0.10

        [kube_control_plane]

        [etcd]
        node1

        [kube_node]

        [broken_kube_control_plane]

        [broken_etcd]

        [k8s_cluster:children]
        kube_control_plane
        kube_node
        ");
    }

    #[test]
    fn a_new_host_goes_into_no_other_group() {
        assert_eq!(with_host("[all]\na\n\n[etcd]\na\n", "b\n"), "[all]\na\nb\n\n[etcd]\na\n");
        for edited in ["[etcd]\na\n", "[all]\na\n[etcd]\na\n\n[kube_node]\n"] {
            assert_eq!(with_host(edited, "b\n"), format!("{edited}\n[all]\nb\n"));
        }
    }

    #[test]
    fn the_direct_inventory_has_no_bastion() {
        assert!(!hosts_file(&state(), false).contains("bastion"));
    }

    #[test]
    fn known_hosts_names_addresses_as_the_inventory_does() {
        assert_eq!(known_hosts(&state()), "10.0.0.11 ssh-ed25519 AAAA\n");
    }

    #[test]
    fn a_group_with_a_host_that_is_not_there_is_refused() {
        let groups = Groups { etcd: vec!["node9".to_owned()], ..Groups::default() };
        let error = groups.check(&state().hosts).unwrap_err();
        assert_eq!(error.to_string(), "the lab has no host `node9`; hosts: bastion, node1, node2");
    }
}
