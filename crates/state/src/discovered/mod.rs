//! Turns what hosts know about their cluster into an inventory.
//!
//! A host is not trusted. Only plain names and addresses are taken from it, so it cannot add variables or templates.

mod found;
mod leads;

pub use found::{Balancer, Discovered, Known, is_stacked};

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kube::status::NodeView;
    use crate::status::EtcdHost;
    use crate::status::Member;

    pub(super) fn node(name: &str, address: &str, control_plane: bool) -> NodeView {
        NodeView {
            name: name.into(),
            addresses: vec![address.into()],
            control_plane,
            tainted: control_plane,
            ..NodeView::default()
        }
    }

    pub(super) fn member(name: &str, peer_url: &str) -> Member {
        Member {
            id: 1,
            name: name.into(),
            peer_urls: vec![peer_url.into()],
            client_urls: Vec::new(),
            learner: false,
        }
    }

    #[test]
    fn a_stacked_member_is_a_control_plane_even_without_a_node() {
        let mut found = Discovered {
            own: vec!["a".into()],
            stacked: true,
            members: vec![
                member("a", "https://10.0.0.1:2380"),
                member("b", "https://10.0.0.2:2380"),
            ],
            nodes: vec![node("w", "10.0.0.9", false), node("a", "10.0.0.1", true)],
            ..Discovered::default()
        };
        assert_eq!(
            found.inventory("alias"),
            "[all]\na ansible_host=alias ip=10.0.0.1\nb ansible_host=10.0.0.2\nw ansible_host=10.0.0.9\n\n\
             [kube_control_plane]\na\nb\n\n[kube_node]\nw\n"
        );
    }

    #[test]
    fn kubeadms_external_etcd_is_not_stacked_from_either_side() {
        use crate::testing::{bare, kube};
        let member =
            EtcdHost { config: Some(crate::status::EtcdConfig::default()), ..EtcdHost::default() };
        let mut plane = kube("a", true);
        plane.manifests["kube-apiserver"].etcd_servers = vec!["https://10.0.0.7:2379".into()];
        plane.manifests.shift_remove("etcd");
        assert!(!is_stacked(&bare(), &member));
        assert!(!is_stacked(&plane, &member));
        plane.manifests.insert("etcd".into(), plane.manifests["kube-apiserver"].clone());
        assert!(is_stacked(&plane, &member));
    }

    #[test]
    fn an_external_member_keeps_its_name_and_an_unusual_url() {
        let members =
            vec![member("etcd1", "https://10.0.0.1:2380"), member("etcd2", "http://10.0.0.2:7001")];
        let mut found = Discovered {
            members,
            nodes: vec![node("a", "10.0.0.1", true)],
            ..Discovered::default()
        };
        assert_eq!(
            found.inventory(""),
            "[all]\na ansible_host=10.0.0.1 etcd_member_name=etcd1\n\
             etcd2 ansible_host=10.0.0.2 etcd_member_name=etcd2 etcd_peer_url=http://10.0.0.2:7001\n\n\
             [kube_control_plane]\na\n\n[etcd]\na\netcd2\n"
        );
    }

    #[test]
    fn a_host_cannot_add_variables_or_templates() {
        let mut found = Discovered {
            members: vec![
                member("{{ lookup('pipe', 'id') }}", "https://10.0.0.1:2380"),
                member("e", "https://e:1/ a=b"),
            ],
            nodes: vec![
                node("a\n[all:vars]", "10.0.0.3", true),
                node("b", "-oProxyCommand=id", false),
                node("c", "10.0.0.5", false),
            ],
            ..Discovered::default()
        };
        assert_eq!(found.inventory(""), "[all]\nc ansible_host=10.0.0.5\n\n[kube_node]\nc\n");
        assert!(
            found.gaps.iter().any(|it| it.starts_with("4 hosts are left out")),
            "{:?}",
            found.gaps
        );
    }
}
