//! Assigns the names, addresses and roles of a lab's hosts.

use super::network::Subnet;
use super::state::{Host, Role};
use super::{Kubernetes, Spec};

/// The hosts in front, then `node1` to `nodeN`: control plane, workers, hosts of etcd alone, spares.
pub(super) fn hosts(subnet: &Subnet, spec: &Spec) -> Vec<Host> {
    let in_front = |name: &str, address, role| Host {
        name: name.to_owned(),
        address,
        role,
        member: false,
        number: 0,
    };
    let mut hosts = vec![in_front("bastion", subnet.bastion(), Role::Bastion)];
    let none = Kubernetes { control_plane: 0, workers: 0, stacked_etcd: false, haproxy: false };
    let kubernetes = spec.kubernetes.as_ref().unwrap_or(&none);
    if kubernetes.haproxy {
        hosts.push(in_front("lb", subnet.balancer(), Role::Balancer));
    }
    let nodes = kubernetes.control_plane + kubernetes.workers;
    let members = spec.first_member(nodes) + 1..=spec.first_member(nodes) + spec.etcd;
    let booted = nodes.max(*members.end());
    hosts.extend((1..=u8::MAX).take(booted + spec.spare).map(|number| {
        let role = match usize::from(number) {
            position if position <= kubernetes.control_plane => Role::ControlPlane,
            position if position <= nodes => Role::Worker,
            position if position <= booted => Role::Member,
            _ => Role::Spare,
        };
        Host {
            name: format!("node{number}"),
            address: subnet.node(number),
            role,
            member: members.contains(&usize::from(number)),
            number,
        }
    }));
    hosts
}

#[cfg(test)]
mod tests {
    use super::*;

    fn planned(spec: &Spec) -> Vec<(String, Role, bool)> {
        let subnet = Subnet::parse("10.1.2.0/24", false).unwrap();
        let planned = hosts(&subnet, spec);
        planned.into_iter().map(|host| (host.name, host.role, host.member)).collect()
    }

    #[test]
    fn etcd_is_on_the_first_hosts_and_a_third_member_may_be_a_worker() {
        let kubernetes =
            Kubernetes { control_plane: 2, workers: 1, stacked_etcd: false, haproxy: true };
        let spec = Spec { kubernetes: Some(kubernetes), spare: 1, ..Spec::new("x") };
        let expected = [
            ("bastion", Role::Bastion, false),
            ("lb", Role::Balancer, false),
            ("node1", Role::ControlPlane, true),
            ("node2", Role::ControlPlane, true),
            ("node3", Role::Worker, true),
            ("node4", Role::Spare, false),
        ];
        assert_eq!(
            planned(&spec),
            expected.map(|(name, role, etcd)| (name.to_owned(), role, etcd))
        );
    }

    #[test]
    fn dedicated_members_come_after_the_nodes() {
        let choices = crate::Choices { topology: crate::Topology::Pods, ..Default::default() };
        let spec =
            Spec { flavour: crate::Flavour::Packaged, ..Spec::stacked("x") }.with_choices(choices);
        let members = planned(&spec).into_iter().filter(|(_, _, member)| *member);
        let expected =
            ["node5", "node6", "node7"].map(|name| (name.to_owned(), Role::Member, true));
        assert_eq!(members.collect::<Vec<_>>(), expected);
    }

    #[test]
    fn members_beyond_the_nodes_have_hosts_of_their_own() {
        let spec = Spec { etcd: 5, ..Spec::kubernetes("x") };
        assert_eq!(
            planned(&spec)[4..],
            [("node4".to_owned(), Role::Worker, true), ("node5".to_owned(), Role::Member, true),]
        );
        assert!(planned(&Spec::stacked("x")).iter().all(|(_, _, member)| !member));
        let alone = planned(&Spec { etcd: 1, spare: 1, ..Spec::new("x") });
        assert_eq!(
            alone[1..],
            [("node1".to_owned(), Role::Member, true), ("node2".to_owned(), Role::Spare, false),]
        );
    }
}
