//! Members whose certificates the others would not accept again, while their open connections go on.

use crate::cluster::{Cluster, Way, etcd, make_ca, make_certificate};
use crate::support::{in_time, one_version};
use rrecover_decisions::assess;
use rrecover_diagnosis::verdict::{Diagnosis, MemberVerdict, Verdict};
use rrecover_state::status::{ClusterStatus, PeerAnswer};
use rrecover_state::wanted::{WantedCluster, WantedHost};
use std::path::Path;

fn assessed(cluster: &Cluster, status: &ClusterStatus) -> Diagnosis {
    let hosts = cluster.nodes.iter().map(|node| WantedHost {
        host: node.host.clone(),
        in_etcd: true,
        member_name: node.name.clone(),
        peer_url: node.peer_url.clone(),
        client_url: node.client_url.clone(),
        ..WantedHost::default()
    });
    assess(&WantedCluster { hosts: hosts.collect(), ..WantedCluster::default() }, status)
}

/// What the second member answers the first.
fn told<'a>(
    cluster: &Cluster,
    status: &'a ClusterStatus,
    asks: usize,
    asked: usize,
) -> &'a PeerAnswer {
    &etcd(status, &cluster.nodes[asks].host).peers.answers[&cluster.nodes[asked].peer_url]
}

#[tokio::test]
async fn members_accept_each_other_over_new_connections() {
    for version in one_version() {
        let cluster = Cluster::start(version, "");
        for way in [Way::Tunnel, Way::Forbidden] {
            let status = cluster.observe(way).await;
            for (asks, asked) in [(0, 1), (0, 2), (1, 0), (1, 2), (2, 0), (2, 1)] {
                let answer = told(&cluster, &status, asks, asked);
                assert_eq!(answer, &PeerAnswer::Accepted, "{version} {way:?}");
            }
            assert_eq!(assessed(&cluster, &status).verdict, Verdict::Ok);
        }
    }
}

/// The third member shows its peers a certificate of its own, as kubeadm lays it out.
fn with_own_peer_certificate(version: &str) -> Cluster {
    let mut cluster = Cluster::start(version, "");
    let data = Path::new(&cluster.nodes[2].paths.data_dir).with_file_name("peer");
    let (certificate, key) = (data.with_extension("pem"), data.with_extension("key"));
    let directory = Path::new(&cluster.nodes[2].paths.cert_dir);
    std::fs::copy(directory.join("member-node3.pem"), &certificate).unwrap();
    std::fs::copy(directory.join("member-node3-key.pem"), &key).unwrap();
    let members: Vec<_> =
        cluster.nodes.iter().map(|node| format!("{}={}", node.name, node.peer_url)).collect();
    let settings = format!(
        "ETCD_PEER_CERT_FILE={}\nETCD_PEER_KEY_FILE={}\n",
        certificate.display(),
        key.display()
    );
    cluster.kill(2);
    cluster.write_environment(2, &members.join(","), "new", &settings);
    cluster.run(2);
    cluster
}

#[tokio::test]
async fn a_peer_key_of_another_certificate_is_noticed() {
    for version in one_version() {
        let cluster = with_own_peer_certificate(version);
        let node = &cluster.nodes[2];
        assert!(etcd(&cluster.observe(Way::Tunnel).await, &node.host).peers.key_matches);
        let other = Path::new(&cluster.nodes[0].paths.cert_dir).join("member-node1-key.pem");
        std::fs::copy(other, Path::new(&node.paths.data_dir).with_file_name("peer.key")).unwrap();
        assert!(!etcd(&cluster.observe(Way::Tunnel).await, &node.host).peers.key_matches);
    }
}

#[tokio::test]
async fn a_certificate_of_another_authority_is_found_while_old_connections_go_on() {
    for version in one_version() {
        let cluster = with_own_peer_certificate(version);
        let all_well = in_time("all are well", async || {
            let status = cluster.observe(Way::Tunnel).await;
            (assessed(&cluster, &status).verdict == Verdict::Ok).then_some(())
        });
        all_well.await;

        // An authority of the same name, and a certificate of it with the same names.
        let others = cluster.directory.path().join("others");
        make_ca(&others);
        make_certificate(&others, "node3");
        let peer = Path::new(&cluster.nodes[2].paths.data_dir).with_file_name("peer");
        std::fs::copy(others.join("member-node3.pem"), peer.with_extension("pem")).unwrap();
        std::fs::copy(others.join("member-node3-key.pem"), peer.with_extension("key")).unwrap();

        for way in [Way::Tunnel, Way::Forbidden] {
            let status = cluster.observe(way).await;
            assert_eq!(told(&cluster, &status, 0, 1), &PeerAnswer::Accepted);
            let shown = told(&cluster, &status, 0, 2);
            assert!(matches!(shown, PeerAnswer::Distrusted { .. }), "{version} {way:?}: {shown:?}");
            let used = told(&cluster, &status, 2, 0);
            assert!(matches!(used, PeerAnswer::Refused { .. }), "{version} {way:?}: {used:?}");
            let diagnosis = assessed(&cluster, &status);
            for finding in &diagnosis.findings {
                let refused = finding.host.as_deref() == Some(&cluster.nodes[2].host);
                let verdict =
                    if refused { MemberVerdict::CertMismatch } else { MemberVerdict::Healthy };
                assert_eq!(finding.verdict, verdict, "{diagnosis:?}");
            }
            assert_eq!(diagnosis.quorum.healthy, 3, "old connections go on");
        }
    }
}
