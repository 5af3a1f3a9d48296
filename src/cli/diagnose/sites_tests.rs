//! Judges the probes that `tools/sites.py` recorded on healthy clusters, each configured as some of the lab's sites.

use super::replay_tests::{Replayed, text_of};
use super::sweep_tests::wanted_by;
use rrecover_decisions::decision::Action;
use rrecover_decisions::{assess, decide};
use rrecover_diagnosis::chain::judge;
use rrecover_diagnosis::severity::Severity;
use rrecover_state::layout::KubeLayout;
use rrecover_state::status::ClusterStatus;
use rrecover_state::wanted::WantedCluster;

#[derive(serde::Deserialize)]
struct Recording {
    sites: Vec<String>,
    inventory: String,
}

/// Returns the inventory and the probe of the cluster that has this site.
fn recorded(site: &str) -> (WantedCluster, ClusterStatus) {
    let files = std::fs::read_dir("tests/fixtures/sites").unwrap();
    let texts = files.map(|it| text_of(it.unwrap().path()));
    let mut all = texts.map(|text| (serde_json::from_str::<Recording>(&text).unwrap(), text));
    let (found, text) = all.find(|it| it.0.sites.iter().any(|name| name == site)).expect(site);
    (wanted_by(&found.inventory), serde_json::from_str::<Replayed>(&text).unwrap().0)
}

#[test]
fn no_site_raises_a_false_alarm_or_gets_a_repair() {
    for site in rrecover_lab::sites() {
        let (mut wanted, status) = recorded(&site);
        wanted.adopt_layouts(&status, |_| false);
        if status.hosts["node1"]
            .kube()
            .unwrap()
            .facts
            .inputs
            .changed
            .contains_key("/etc/kubernetes/enc/keys.yaml")
        {
            assert!(judge(&wanted, &status).unwrap().next.ends_with("[upgrade-drops-settings]"));
            wanted.consent.acknowledged.push("upgrade-drops-settings".into());
        }
        let (etcd, kubernetes) = (assess(&wanted, &status), judge(&wanted, &status).unwrap());
        assert_eq!(
            [etcd.severity, kubernetes.severity],
            [Severity::Ok; 2],
            "{site}: {etcd:?} {kubernetes:?}"
        );
        assert_eq!(decide(&wanted, &status).unwrap().action, Action::Nothing, "{site}");
    }
}

#[test]
fn a_new_host_gets_the_port_and_the_network_of_its_peer() {
    let (mut wanted, mut status) = recorded("api-port");
    let new = status.hosts["node2"].kube.as_mut().unwrap().as_mut().unwrap();
    let own = new.layout.addresses[0].clone();
    (new.node, new.kubelet_server, new.layout) = (None, None, KubeLayout::usual());
    new.layout.addresses = vec!["192.168.0.2".into(), own.clone()];
    (wanted.nodes[1].control_plane, wanted.nodes[1].address) = (true, Some("192.168.0.2".into()));
    let status = status.with_inherited_layouts();
    for (has_address, expected) in [(true, "192.168.0.2"), (false, &own)] {
        assert!(wanted.adopt_layouts(&status, |_| has_address));
        assert_eq!(wanted.nodes[1].api_server, Some(format!("{expected}:8443")));
    }
    assert!(!wanted.adopt_layouts(&status, |_| false));
}
