//! The operator gets access to the hosts and an inventory, and looks at the cluster.

use super::combination::Inventory;
use super::operator::Week;
use rrecover_lab::{Access, Endpoint};
use serde_json::Value;
use std::collections::BTreeSet;

/// The application that has to survive the week.
const SHOP: &str = r#"kubectl create namespace shop
kubectl -n shop create secret generic till --from-literal=code=sesame-open
kubectl -n shop create deployment web --image=busybox:1.35.0 --dry-run=client -o json |
    kubectl patch --local -f - -o json -p '{"spec": {"template": {"spec": {"terminationGracePeriodSeconds": 1}}}}' |
    kubectl -n shop create -f -"#;

pub(super) async fn the_cluster_is_found_and_diagnosed(week: &mut Week<'_>) {
    week.as_admin(SHOP).await;
    configure_ssh(week);
    let discover = |host: &str| {
        week.typed(&format!("inventory discover {} --into inventory.ini", week.address(host)))
            .exits(0);
    };
    match week.combination.inventory {
        Inventory::ByHand => write_inventory(week),
        Inventory::FromControlPlane | Inventory::WithoutWorkers => discover("node1"),
        Inventory::FromAnotherHost if week.combination.topology().has_dedicated_hosts() => {
            discover(&week.members()[1]);
        }
        Inventory::FromAnotherHost => discover(&week.worker()),
    }
    let listed: Value =
        serde_json::from_str(&week.types("inventory --list").exits(0).said).unwrap();
    for (group, hosts) in groups(week) {
        let names = listed[group]["hosts"].as_array().into_iter().flatten();
        let address = |name: &Value| {
            let name = name.as_str().unwrap();
            listed["_meta"]["hostvars"][name]["ansible_host"].as_str().unwrap_or(name).to_owned()
        };
        let expected: BTreeSet<_> = hosts.iter().map(|host| week.address(host)).collect();
        assert_eq!(names.map(address).collect::<BTreeSet<_>>(), expected, "{group}");
    }
    if !week.lists_workers() {
        week.types(&format!("inventory remove {}", week.worker())).exits(0);
    }
    week.assert_working().await;
}

/// The groups that the inventory needs, with their hosts.
fn groups(week: &Week<'_>) -> Vec<(&'static str, Vec<String>)> {
    let has_balancer = week.combination.endpoint == Endpoint::LoadBalancer;
    let all = [
        ("kube_control_plane", week.control_planes()),
        ("etcd", week.groups().etcd.clone()),
        ("kube_node", week.groups().kube_node.clone()),
        ("lb", Vec::from_iter(has_balancer.then(|| "lb".to_owned()))),
    ];
    all.into_iter().filter(|(_, hosts)| !hosts.is_empty()).collect()
}

fn write_inventory(week: &Week<'_>) {
    let mut lines = Vec::new();
    for (group, hosts) in groups(week) {
        lines.push(format!("[{group}]\n"));
        lines.extend(
            hosts.iter().map(|host| format!("{host} ansible_host={}\n", week.address(host))),
        );
    }
    week.write("inventory.ini", &lines.concat());
}

/// The login is in `~/.ssh/config`, so the inventory has only names and addresses.
fn configure_ssh(week: &Week<'_>) {
    let (lab, bastion) = (week.directory().display(), week.address("bastion"));
    let jump = match week.combination.access {
        Access::Bastion => format!("Host * !{bastion}\n  ProxyJump {bastion}\n"),
        Access::Direct | Access::Proxy => String::new(),
    };
    let login =
        format!("User rrecover\n  IdentityFile {lab}/key\n  UserKnownHostsFile {lab}/known_hosts");
    week.write(".ssh/config", &format!("{jump}Host *\n  {login}\n"));
}
