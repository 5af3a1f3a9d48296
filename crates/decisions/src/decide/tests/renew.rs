//! Tests certificate renewal, with three control planes with etcd (node1 to node3) and two workers (worker1, worker2).

use super::lab::{Lab, three};
use super::remove::{Case, leave};
use crate::decision::Action;
use crate::decision::kube::KubeDecision;
use crate::verify;
use rrecover_state::goal::Goal;
use rrecover_state::kube::status::{Certificate, KubeHost};
use rrecover_state::layout::{Layout, Setting};
use rrecover_state::paths::Deployment;
use rrecover_state::status::LogSign;

const NOW: i64 = 1_797_465_600;
const DAY: i64 = 86_400;
const PLANES: [&str; 3] = ["node1", "node2", "node3"];
const ALL: [&str; 5] = ["node1", "node2", "node3", "worker1", "worker2"];

/// What each host has; all of it ends in so many days.
fn certificates(host: &str, days: i64) -> Vec<Certificate> {
    let of_planes = ["ssl/apiserver.crt", "ssl/front-proxy-client.crt", "admin.conf"];
    let of_planes = of_planes.map(|file| format!("/etc/kubernetes/{file}"));
    let mut paths = vec!["/var/lib/kubelet/pki/kubelet-client-current.pem".to_owned()];
    if PLANES.contains(&host) {
        paths.extend(of_planes);
        paths.push(format!("/etc/ssl/etcd/ssl/member-{host}.pem"));
    }
    let leaf = |path: String| Certificate {
        path,
        common_name: String::new(),
        issued_by: "openshift-signer".to_owned(),
        not_before: NOW - 400 * DAY,
        not_after: NOW + days * DAY,
        written: 1_600_000_000,
        has_key: false,
        authority: None,
    };
    let authority = |name: &str| Certificate {
        not_after: NOW + 3000 * DAY,
        has_key: PLANES.contains(&host),
        ..leaf(format!("/etc/kubernetes/ssl/{name}.crt"))
    };
    let mut all: Vec<Certificate> = paths.into_iter().map(leaf).collect();
    all.extend(["ca", "front-proxy-ca"].map(authority));
    all
}

fn healthy() -> Case {
    renewing(&three())
}

fn renewing(lab: &Lab) -> Case {
    let mut case = leave(lab, &[]);
    case.wanted.goal = Goal::Renew { days: 30 };
    case.status.observed_at = "2026-12-17T00:00:00Z".to_owned();
    for host in ALL {
        case.kube(host).certificates = certificates(host, 300);
    }
    case
}

impl Case {
    pub(super) fn kube(&mut self, host: &str) -> &mut KubeHost {
        self.status.hosts[host].kube.as_mut().unwrap().as_mut().unwrap()
    }

    fn ending(mut self, host: &str, days: i64) -> Self {
        self.kube(host).certificates = certificates(host, days);
        self
    }

    fn end(mut self, host: &str, file: &str) -> Self {
        let mut all = self.kube(host).certificates.iter_mut();
        all.find(|one| one.path.ends_with(file)).unwrap().not_after = NOW - DAY;
        self
    }

    pub(super) fn no_api(mut self) -> Self {
        for host in PLANES {
            self.kube(host).api = Some(Err("x509: certificate has expired".to_owned()));
        }
        self
    }

    fn kube_decided(&self) -> KubeDecision {
        self.decided().kube.unwrap()
    }
}

fn hosts(kube: &KubeDecision) -> Vec<&str> {
    kube.renew.hosts.keys().map(String::as_str).collect()
}

#[test]
fn a_control_plane_that_is_down_for_its_kubelet_certificate_alone_is_restarted() {
    let kube = healthy().end("node1", "kubelet-client-current.pem").no_api().kube_decided();
    assert_eq!(
        (kube.restart, kube.coordinator),
        (vec!["node1".to_owned()], Some("node1".to_owned()))
    );
}

#[test]
fn nothing_is_touched_while_nothing_ends() {
    let decision = healthy().decided();
    assert_eq!(decision.action, Action::Nothing);
    assert!(decision.confirm.is_empty() && decision.warnings.is_empty(), "{decision:?}");
    assert!(verify(&decision, &healthy().status, &healthy().wanted).holds);
}

#[test]
fn a_member_gets_new_certificates_where_the_others_refuse_its_own() {
    let case = renewing(&three().hanging("node2", &[LogSign::CertificateRefused]));
    let decision = case.decided();
    assert_eq!(decision.action, Action::Renew);
    assert_eq!(decision.kube.as_ref().unwrap().renew.etcd.keys().collect::<Vec<_>>(), ["node2"]);
    assert!(!verify(&decision, &case.status, &case.wanted).holds);
    assert!(verify(&decision, &healthy().status, &case.wanted).holds);
}

/// The certificate of an authority that began at that time.
fn trusting(lab: Lab, host: &str, since: i64) -> Lab {
    lab.etcd(host, |etcd| {
        let mut ca = certificates(host, 300).pop().unwrap();
        (ca.path, ca.not_before) = ("/etc/ssl/etcd/ssl/ca.pem".to_owned(), since);
        etcd.certificates = vec![ca];
    })
}

#[test]
fn who_has_another_authority_signs_for_nobody() {
    let refused = &[LogSign::CertificateRefused];
    let first = renewing(&three().hanging("node1", refused));
    assert_eq!(first.kube_decided().renew.etcd_ca_host.unwrap(), "node2");

    let two = three().hanging("node1", refused).hanging("node2", refused).reinstalled("node3");
    let same = renewing(&trusting(trusting(two.clone(), "node1", 1), "node2", 1));
    assert_eq!(same.kube_decided().renew.etcd.len(), 2, "they have one authority");
    let two = trusting(trusting(two, "node1", 1), "node2", 2);
    let refusal = renewing(&two).refused();
    assert!(refusal.reason.starts_with("node1 and node2 reject each other"), "{}", refusal.reason);
    let told = renewing(&two.declared("node1")).kube_decided().renew;
    assert_eq!(told.etcd_ca_host.unwrap(), "node2");
    assert!(told.etcd.contains_key("node1"));
}

#[test]
fn etcd_of_another_installer_keeps_its_certificates() {
    let lab = three().hanging("node2", &[LogSign::CertificateRefused]);
    let mut case = renewing(&lab);
    let etcd = case.status.hosts["node2"].etcd.as_mut().unwrap();
    etcd.deployment = Some(Deployment::Process);
    assert!(case.kube_decided().renew.etcd.is_empty());
}

#[test]
fn a_configured_certificate_is_renewed_or_the_warning_says_why_not() {
    let path = "/opt/tls/peer.crt";
    let lab = three().etcd("node2", |etcd| {
        let expiring = certificates("node2", 10).remove(0);
        etcd.certificates = vec![Certificate { path: path.to_owned(), ..expiring }];
        let setting = Setting { value: path.to_owned(), ..Setting::default() };
        let settings = [("ETCD_PEER_CERT_FILE".to_owned(), setting)].into();
        etcd.layout = Some(Box::new(Layout { settings, ..Layout::default() }));
    });
    let renewed = renewing(&lab).decided();
    assert_eq!(renewed.confirm, [format!("renew on node2: {path}, which expires on 2026-12-27")]);

    let without_key = |lab: Lab, host: &str| lab.etcd(host, |etcd| etcd.has_ca_key = false);
    let two_cas = lab.clone().etcd("node2", |etcd| {
        let (path, issued_by) = ("/opt/tls/server.crt".to_owned(), "another".to_owned());
        let setting = Setting { value: path.clone(), ..Setting::default() };
        etcd.layout.as_mut().unwrap().settings.insert("ETCD_CERT_FILE".to_owned(), setting);
        etcd.certificates.push(Certificate { path, issued_by, ..etcd.certificates[0].clone() });
    });
    let in_container =
        lab.clone().etcd("node2", |etcd| etcd.layout.as_mut().unwrap().in_container = true);
    for (lab, reason) in [
        (lab.each(&PLANES, without_key), "no etcd host has the key of etcd's CA"),
        (two_cas, "certificates have different CAs"),
        (in_container, "etcd runs in a container"),
    ] {
        let warned = renewing(&lab).decided();
        assert_eq!(warned.action, Action::Nothing);
        assert!(format!("{:?}", warned.warnings).contains(reason), "{:?}", warned.warnings);
    }
}

#[test]
fn where_all_has_ended_all_is_renewed_and_started_anew() {
    let mut case = healthy().no_api();
    for host in ALL {
        case = case.ending(host, -1);
    }
    let decision = case.decided();
    let kube = decision.kube.clone().unwrap();
    assert_eq!(hosts(&kube), ALL);
    assert_eq!(kube.restart, PLANES);
    assert_eq!(kube.renew.etcd.keys().collect::<Vec<_>>(), PLANES);
    assert_eq!(kube.coordinator.as_deref(), Some("node1"));
    assert_eq!(kube.nodes, ALL);
    assert!(decision.confirm[0].contains("expired on 2026-12-16"), "{:?}", decision.confirm);
    let before = verify(&decision, &case.status, &case.wanted);
    assert!(before.findings.iter().any(|text| text.contains("renew on node1: ")));
    assert!(verify(&decision, &healthy().status, &case.wanted).holds);
}

#[test]
fn where_one_has_ended_the_others_go_on() {
    let kube = healthy().ending("node2", 20).kube_decided();
    assert_eq!((hosts(&kube), &kube.restart), (vec!["node2"], &vec!["node2".to_owned()]));
}

#[test]
fn a_worker_gets_a_certificate_and_no_control_plane_is_started() {
    let kube = healthy().end("worker2", "client-current.pem").kube_decided();
    assert_eq!(kube.renew.hosts["worker2"], "worker2");
    assert_eq!((kube.renew.hosts.len(), kube.renew.ca_host.as_deref()), (1, Some("node1")));
    assert!(kube.restart.is_empty() && kube.renew.etcd.is_empty());
}

#[test]
fn a_host_is_no_other_node_than_the_inventory_says() {
    let mut case = healthy().end("worker2", "client-current.pem");
    case.kube("worker2").node = Some("node1".to_owned());
    let refusal = case.refused();
    assert_eq!(refusal.rule, "P19");
    assert!(refusal.way_out[0].contains("kube_override_hostname: node1"), "{refusal:?}");
}

#[test]
fn what_was_renewed_and_not_started_anew_is_started() {
    let mut case = healthy();
    case.kube("node3").certificates[1].path =
        "/etc/kubernetes/ssl/apiserver-kubelet-client.crt".into();
    for one in &mut case.kube("node3").certificates {
        one.written = NOW - DAY;
    }
    let kube = case.kube_decided();
    assert_eq!((hosts(&kube), &kube.restart), (vec![], &vec!["node3".to_owned()]));
    case.kube("node3").processes["kube-apiserver"] = NOW - DAY + 1;
    assert!(case.decided().action == Action::Nothing);
    // A file from the future was written under a wrong clock.
    case.kube("node3").certificates[1].written = NOW + DAY;
    assert!(case.decided().action == Action::Nothing);
}

#[test]
fn etcds_own_are_issued_and_copies_follow_their_owner() {
    let copy = |case: &mut Case, host: &str, file: &str| {
        let own = case.kube(host).certificates[0].clone();
        let path = format!("/etc/ssl/etcd/ssl/{file}");
        let ended = Certificate { path, not_after: NOW - DAY, ..own };
        case.kube(host).certificates.push(ended);
    };
    let mut case = healthy().end("node1", "member-node1.pem");
    copy(&mut case, "node2", "node-node1.pem");
    // Of a host that was removed long ago.
    copy(&mut case, "node2", "node-node9.pem");
    let kube = case.kube_decided();
    assert_eq!(kube.renew.etcd.keys().collect::<Vec<_>>(), ["node1"]);
    assert_eq!(kube.renew.etcd["node1"].len(), 3);
    assert!(kube.renew.etcd_ca_host.is_some() && kube.restart.is_empty());
    assert_eq!(kube.renew.copies.len(), 1);
    assert_eq!(
        (kube.renew.copies[0].host.as_str(), kube.renew.copies[0].from.as_str()),
        ("node2", "node1")
    );
    assert_eq!(case.no_api().kube_decided().restart, PLANES);
}

#[test]
fn a_wrong_clock_is_no_reason_to_renew() {
    let mut case = healthy().ending("node1", -1);
    case.status.hosts["node2"].clock_offset_ms = Some(400 * DAY * 1000);
    let refusal = case.refused();
    assert_eq!(refusal.rule, "I-28");
    assert!(refusal.evidence[0].contains("node2 is 34560000 s ahead"), "{refusal:?}");
    case.status.hosts["node2"].clock_offset_ms = Some(0);
    case.status.hosts["node1"].clock_offset_ms = Some(-5000);
    assert_eq!(case.ending("node2", -1).refused().rule, "I-28");
}

#[test]
fn an_authority_that_has_ended_is_not_made_anew() {
    let refusal = healthy().end("node2", "/ssl/ca.crt").refused();
    assert_eq!(refusal.rule, "I-19");
    assert!(refusal.evidence[0].contains("node2: /etc/kubernetes/ssl/ca.crt"), "{refusal:?}");
}

#[test]
fn a_certificate_is_renewed_only_while_some_host_has_the_authoritys_key() {
    let mut case = healthy().end("node2", "apiserver.crt");
    for one in &mut case.kube("node2").certificates {
        one.has_key = false;
    }
    let renew = case.decided().kube.unwrap().renew;
    assert_eq!(renew.again["node2"], ["/etc/kubernetes/ssl/apiserver.crt"]);
    assert_eq!(renew.authorities.keys().collect::<Vec<_>>(), ["node1", "node3"]);
    let mut case = healthy().end("worker1", "client-current.pem");
    for host in PLANES {
        case.kube(host).certificates.iter_mut().for_each(|one| one.has_key = false);
    }
    assert_eq!(case.refused().rule, "I-19");
}

#[test]
fn a_host_that_is_off_is_told_and_keeps_nobody_up() {
    let decision = healthy().ending("node1", -1).off("worker1").decided();
    assert_eq!(hosts(&decision.kube.unwrap()), ["node1"]);
    assert!(decision.warnings[0].contains("worker1 is unreachable"));
}

#[test]
fn what_was_not_seen_is_not_called_well() {
    let mut case = healthy();
    case.status.hosts["node2"].kube = Some(Err("no exit code after 8s".to_owned()));
    let refusal = case.refused();
    assert_eq!(refusal.rule, "I-02");
    assert!(refusal.reason.contains("node2 can't be probed"), "{refusal:?}");
    case.wanted.limit = Some(vec!["node1".to_owned()]);
    assert_eq!(case.decided().action, Action::Nothing);
    let dark = PLANES.iter().fold(healthy(), |case, host| case.off(host));
    assert_eq!(dark.refused().rule, "I-02");
}

#[test]
fn a_limit_leaves_hosts_as_they_are_and_says_so() {
    let mut case = healthy().ending("node1", -1).ending("node2", -1);
    case.wanted.limit = Some(vec!["node2".to_owned()]);
    let decision = case.decided();
    assert!(decision.warnings[0].contains("excludes node1"), "{:?}", decision.warnings);
    assert_eq!(hosts(&decision.kube.unwrap()), ["node2"]);
}

#[test]
fn requests_are_approved_where_an_api_server_is_ready() {
    let mut case = healthy();
    case.wanted.goal = Goal::Approve;
    assert_eq!(case.decided().action, Action::Nothing);
    for host in PLANES {
        case.kube(host).api.as_mut().unwrap().as_mut().unwrap().pending_csrs = Some(1);
    }
    let decision = case.decided();
    assert_eq!((decision.action, decision.kube.unwrap().nodes.len()), (Action::Approve, 5));
    assert_eq!(case.no_api().refused().rule, "P19");
}

#[test]
fn members_on_hosts_without_kubernetes_are_renewed_too() {
    let mut case = healthy();
    case.wanted.nodes.clear();
    for (host, days) in [("node1", 300), ("node2", 5), ("node3", 300)] {
        let seen = &mut case.status.hosts[host];
        seen.kube = None;
        let mut own = certificates(host, days);
        own.retain(|one| one.path.contains("/etcd/"));
        seen.etcd.as_mut().unwrap().certificates = own;
    }
    let decision = case.decided();
    assert_eq!(decision.action, Action::Renew);
    let renew = decision.kube.unwrap().renew;
    assert_eq!(renew.etcd.keys().collect::<Vec<_>>(), ["node2"]);
    assert!(renew.hosts.is_empty() && renew.copies.is_empty(), "{renew:?}");
}

/// What openshift-ansible and RKE have issued, on hosts that are no nodes of ours.
fn issued(path: &str, authority: &str, has_key: bool) -> Case {
    let mut case = renewing(&three());
    (case.wanted.nodes, case.wanted.others) = (Vec::new(), case.wanted.nodes.clone());
    let of = |path: &str, days: i64| {
        let one = certificates("node1", days).remove(0);
        Certificate { path: path.to_owned(), ..one }
    };
    for host in ALL {
        let common_name = "openshift-signer".to_owned();
        let has_key = has_key && host == "node2";
        let authority = Certificate { common_name, has_key, ..of(authority, 3000) };
        let foreign = Certificate { issued_by: "somebody".to_owned(), ..of(path, -1) };
        let expired = if host == "worker1" { of(path, -1) } else { of(path, 300) };
        case.kube(host).certificates = vec![authority, foreign, expired];
    }
    case
}

#[test]
fn certificates_of_other_installers_are_signed_by_the_authority_that_signed_them() {
    let (admin, ca) = ("/etc/origin/master/admin.crt", "/etc/origin/master/ca.crt");
    let renew = issued(admin, ca, true).kube_decided().renew;
    assert_eq!(
        renew.again.into_iter().collect::<Vec<_>>(),
        [("worker1".into(), vec![admin.into()])]
    );
    assert_eq!(
        renew.authorities.into_iter().collect::<Vec<_>>(),
        [("node2".into(), vec![ca.into()])]
    );
    assert!(renew.hosts.is_empty() && renew.etcd.is_empty());
}

#[test]
fn without_the_authoritys_key_their_installers_command_is_named() {
    let own = "/etc/kubernetes/ssl/kube-node.pem";
    for (path, ca, command) in [
        ("/etc/origin/node/server.crt", "/etc/origin/node/ca.crt", "redeploy-openshift-ca.yml"),
        (own, "/etc/kubernetes/ssl/kube-ca.pem", "rke cert rotate --config cluster.yml"),
    ] {
        let refusal = issued(path, ca, false).refused();
        assert_eq!(refusal.rule, "I-19");
        assert!(refusal.way_out.iter().any(|way| way.contains(command)), "{refusal:?}");
    }
}
