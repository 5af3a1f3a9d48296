//! Tests the rotation of the Kubernetes CA, with three control planes (node1 to node3) and two workers.

use super::join::wanting;
use super::lab::three;
use super::remove::Case;
use crate::decision::Action;
use crate::verify;
use rrecover_state::goal::Goal;
use rrecover_state::kube::status::Certificate;

const NOW: i64 = 1_797_465_600;
const PLANES: [&str; 3] = ["node1", "node2", "node3"];
const ALL: [&str; 5] = ["node1", "node2", "node3", "worker1", "worker2"];

fn certificate(path: &str, common_name: &str, issued_by: &str) -> Certificate {
    Certificate {
        path: path.to_owned(),
        common_name: common_name.to_owned(),
        issued_by: issued_by.to_owned(),
        not_before: NOW - 1_000,
        not_after: NOW + 90_000_000,
        written: 0,
        has_key: false,
        authority: None,
    }
}

/// What `host` has while the authority of this name signs.
fn signed_by(host: &str, name: &str) -> Vec<Certificate> {
    let kubelet = "/var/lib/kubelet/pki/kubelet-client-current.pem";
    let mut all = vec![certificate(kubelet, "", name)];
    let ca = certificate("/etc/kubernetes/ssl/ca.crt", name, name);
    if PLANES.contains(&host) {
        all.push(certificate("/etc/kubernetes/ssl/apiserver.crt", "", name));
        all.push(certificate("/etc/kubernetes/ssl/apiserver-etcd-client.crt", "", "etcd-ca"));
        all.push(Certificate { has_key: true, ..ca });
    } else {
        all.push(ca);
    }
    all
}

fn case(goal: Goal) -> Case {
    let mut case = wanting(goal, &three());
    case.status.observed_at = "2026-12-17T00:00:00Z".to_owned();
    for host in ALL {
        case.kube(host).certificates = signed_by(host, "old");
    }
    case
}

impl Case {
    fn having(mut self, host: &str, name: &str) -> Self {
        let path = format!("/etc/kubernetes/ssl/{name}");
        let one = Certificate { has_key: true, ..certificate(&path, "new", "new") };
        self.kube(host).certificates.push(one);
        self
    }

    fn signed_by_the_new_one(mut self, host: &str) -> Self {
        self.kube(host).certificates = signed_by(host, "new");
        self
    }
}

#[test]
fn all_trust_the_new_one_before_it_signs() {
    let case = case(Goal::ReplaceAuthority);
    let decision = case.decided();
    assert_eq!(decision.action, Action::ReplaceAuthority);
    let kube = decision.kube.as_ref().unwrap();
    assert!(kube.authority.trust_first && kube.authority.signs);
    assert_eq!(kube.authority.nodes.keys().collect::<Vec<_>>(), ALL);
    assert_eq!(kube.authority.nodes["worker1"].directory, "/etc/kubernetes/ssl");
    assert_eq!(kube.renew.again["node1"].len(), 2, "etcd has an authority of its own");
    let findings = verify(&decision, &case.status, &case.wanted).findings;
    assert!(findings.is_empty(), "{findings:?}");
}

#[test]
fn no_node_is_called_unready_when_no_api_server_lists_nodes() {
    let case = case(Goal::ReplaceAuthority);
    let decision = case.decided();
    let case = case.no_api();
    let findings = verify(&decision, &case.status, &case.wanted).findings.join("\n");
    assert!(
        findings.contains("could not be checked") && !findings.contains("node `"),
        "{findings}"
    );
}

#[test]
fn one_that_was_begun_goes_on_where_it_was() {
    let begun = || case(Goal::ReplaceAuthority).having("node2", "next-ca.crt");
    let kube = begun().decided().kube.unwrap();
    assert_eq!(kube.control_plane, ["node2", "node1", "node3"]);
    assert!(kube.authority.trust_first);

    let signs = begun().signed_by_the_new_one("node2").having("node2", "next-ca.crt");
    let kube = signs.decided().kube.unwrap();
    assert!(!kube.authority.trust_first, "it is in front on one of them");
    assert!(kube.renew.again["node2"].is_empty());
    assert_eq!(kube.renew.again["worker1"].len(), 1);
    let findings = verify(&signs.decided(), &signs.status, &signs.wanted).findings;
    assert!(findings.is_empty(), "each is judged by what it trusts first: {findings:?}");

    let done = case(Goal::ReplaceAuthority).having("node1", "signing-ca.crt").decided();
    assert_eq!(done.action, Action::Nothing);
    assert!(done.warnings[0].contains("rrecover play retire-ca"), "{:?}", done.warnings);
}

#[test]
fn one_that_has_expired_is_replaced_while_nothing_answers() {
    let mut case = case(Goal::ReplaceAuthority).no_api();
    assert_eq!(case.refused().rule, "P19");
    for host in PLANES {
        for one in &mut case.kube(host).certificates {
            one.not_after = NOW - 1;
        }
    }
    let decision = case.decided();
    assert!(!decision.kube.unwrap().authority.trust_first);
    assert!(decision.warnings[0].contains("restart pods"), "{:?}", decision.warnings);
}

#[test]
fn nobody_is_left_out() {
    assert_eq!(case(Goal::ReplaceAuthority).off("worker2").refused().rule, "I-02");
    let mut limited = case(Goal::RetireAuthority).having("node1", "signing-ca.crt");
    limited.wanted.limit = Some(vec!["node1".to_owned()]);
    assert_eq!(limited.refused().rule, "limit");
}

#[test]
fn the_old_one_goes_when_the_new_one_has_signed_all() {
    assert_eq!(case(Goal::RetireAuthority).decided().action, Action::Nothing);
    let two = || case(Goal::RetireAuthority).having("node1", "signing-ca.crt");
    assert_eq!(two().having("node3", "next-ca.crt").refused().rule, "I-19");
    let case = two();
    let decision = case.decided();
    assert_eq!(decision.action, Action::RetireAuthority);
    let mut after = case;
    after.kube("worker1").certificates[0].issued_by = "new".to_owned();
    let findings = verify(&decision, &after.status, &after.wanted).findings;
    assert!(findings[0].contains("kubelet-client-current.pem is signed by `new`"), "{findings:?}");
}

#[test]
fn a_ready_node_outside_the_inventory_would_not_get_the_new_ca() {
    let mut case = case(Goal::ReplaceAuthority);
    case.wanted.nodes.retain(|it| it.host != "worker2");
    case.status.hosts.shift_remove("worker2");
    let refusal = crate::decide(&case.wanted, &case.status).unwrap_err();
    assert!(
        refusal.reason.starts_with("worker2 cannot be probed, and would not get the new CA"),
        "{refusal:?}"
    );
}
