//! OpenShift 3 loses its quorum, all of its masters, or all of its certificates.

use super::cut_off::kill_at;
use super::killed::RECOVER;
use super::rehearsal::Rehearsal;
use rrecover_lab::{Fault, Flavour, Spec};

ci!(a_run_that_was_killed_is_finished_with_a_quorum_and_without);
slow!(
    a_stand_in_for_its_installer_changes_nothing,
    all_masters_are_lost_and_come_back_from_a_backup,
    all_certificates_ended_and_are_signed_again
);

const HOSTS: [&str; 2] = ["node1", "node2"];

impl Rehearsal {
    async fn openshift3(tag: &str) -> Self {
        Self::with(tag, Spec { etcd: 2, flavour: Flavour::Okd3, ..Spec::new("") }).await
    }

    /// etcd is whole, and so are the masters that count on it.
    async fn assert_masters(&self) {
        self.assert_members(&HOSTS).await;
        self.assert_keys("node2").await;
        for host in HOSTS {
            let ready = "curl --silent --retry 20 --retry-all-errors --retry-delay 1 \
                         --cacert /etc/origin/master/ca.crt https://$(hostname):8443/healthz";
            assert_eq!(self.exec(host, ready).await.unwrap(), "ok\n", "{host}");
        }
        self.recover(&[]).exits(0).says("no changes needed");
    }
}

/// The members that a master knows.
const KNOWN: &str = "sed -n 's/^  - //p' /etc/origin/master/master-config.yaml | sort";

async fn a_run_that_was_killed_is_finished_with_a_quorum_and_without() {
    let spec = Spec { flavour: Flavour::Okd3, ..Spec::new("") };
    let mut lab = Rehearsal::with("openshift3-killed", spec).await;
    let all = ["node1", "node2", "node3"];
    lab.replace("node3").await.unwrap();
    lab.groups(&all, &["node3"]);
    assert!(kill_at(&lab, &[RECOVER], "add-it-to-the-member-list"));
    lab.here(&["resume"]).exits(0).says("VERIFIED");
    lab.assert_members(&all).await;

    lab.groups(&all, &[]);
    for host in ["node2", "node3"] {
        lab.exec(host, "systemctl stop etcd; rm -r /var/lib/etcd/member").await.unwrap();
    }
    assert!(kill_at(&lab, &[RECOVER], "restore-the-snapshot"));
    lab.here(&["resume"]).exits(0).says("VERIFIED");
    lab.assert_members(&all).await;
    lab.assert_keys("node2").await;
    let known = lab.exec("node1", KNOWN).await.unwrap();
    assert_eq!(known, "https://node1:2379\nhttps://node2:2379\nhttps://node3:2379\n");
}

async fn a_stand_in_for_its_installer_changes_nothing() {
    the_next_run_of_its_installer_changes_nothing("openshift3-next", &[]).await;
}

mod needs_checkout_of_openshift_ansible {
    #[tokio::test]
    async fn its_template_changes_nothing() {
        let checkout = format!("-echeckout={}", crate::checkout::of("openshift_ansible").display());
        super::the_next_run_of_its_installer_changes_nothing("openshift3-own", &[&checkout]).await;
    }
}

/// `variables` are options for `openshift3.yml`, which writes etcd's configuration as the installer does.
async fn the_next_run_of_its_installer_changes_nothing(tag: &str, variables: &[&str]) {
    let spec = Spec { flavour: Flavour::Okd3, ..Spec::new("") };
    let lab = Rehearsal::with(tag, spec).await;
    let playbook = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/recovery/openshift3.yml");
    let run = |more: &[&str]| {
        lab.rrecover(&[&["play", playbook, "--yes"], more, variables].concat()).exits(0)
    };
    run(&[]);
    let advice = || lab.rrecover(&["diagnose"]).exits(0).stdout;
    assert!(!advice().contains("[OSEv3:vars]"));
    for host in ["node2", "node3"] {
        lab.exec(host, "systemctl stop etcd; rm -r /var/lib/etcd/member").await.unwrap();
    }
    lab.recover(&[]).exits(0).says("VERIFIED").says("3 of 3 voters healthy");

    let text = advice().split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(text.contains("under `[OSEv3:vars]`"), "{text}");
    let lines = text.split('`').filter(|text| text.starts_with("etcd_initial_cluster_"));
    let lines = lines.collect::<Vec<_>>().join("\n");
    let inventory = lab.inventory_path().join("inventory.ini");
    let text = std::fs::read_to_string(&inventory).unwrap();
    std::fs::write(&inventory, format!("{text}\n[OSEv3:vars]\n{lines}\n")).unwrap();
    assert!(!advice().contains("[OSEv3:vars]"));
    let next = run(&["--check", "--diff"]).stderr;
    assert_eq!(next.matches("would-change=0").count(), 3, "{next}");
}

async fn all_masters_are_lost_and_come_back_from_a_backup() {
    let mut lab = Rehearsal::openshift3("openshift3-lost").await;
    let store = tempfile::tempdir().unwrap();
    let backup = lab.back_up("etcd,control-plane,programs", store.path());
    for host in HOSTS {
        lab.replace(host).await.unwrap();
    }
    let backup = format!("backup={}", backup.display());
    assert!(kill_at(&lab, &["bootstrap-from-backup", "-e", &backup], "restore-certificates"));
    assert!(kill_at(&lab, &["resume"], "restore-the-snapshot"));
    lab.here(&["resume"]).exits(0).says("VERIFIED");
    lab.assert_cluster(&HOSTS).await;
    lab.assert_masters().await;
}

async fn all_certificates_ended_and_are_signed_again() {
    let mut lab = Rehearsal::openshift3("openshift3-ended").await;
    let key = "openssl pkey -in /etc/origin/master/admin.key -pubout";
    let key = lab.exec("node1", key).await.unwrap();
    for host in HOSTS {
        lab.inflict(host, Fault::ExpireCerts).await.unwrap();
    }
    lab.rrecover(&["diagnose"]).says("rrecover play recover-certificates");
    assert!(kill_at(&lab, &["recover-certificates"], "reissue-them"));
    lab.here(&["resume"]).exits(0).says("VERIFIED");
    lab.assert_masters().await;

    let admin = "sed -n 's/.*client-certificate-data: //p' /etc/origin/master/admin.kubeconfig | base64 -d >/root/admin
        openssl verify -CAfile /etc/origin/master/ca.crt /root/admin >&2; openssl x509 -in /root/admin -noout -pubkey";
    assert_eq!(lab.exec("node1", admin).await.unwrap(), key);
    lab.rrecover(&["play", "check-certificates"]).exits(0);
    let renew = ["play", "recover-certificates", "--yes"];
    lab.rrecover(&renew).exits(0).says("no changes needed");

    // A run was cut off after a certificate was new, and before a master had read it.
    let since = "systemctl show origin-master-api -p ExecMainStartTimestampMonotonic";
    let before = lab.exec("node1", since).await.unwrap();
    lab.exec("node1", "sleep 5; touch /etc/origin/master/master.server.crt").await.unwrap();
    lab.rrecover(&renew).exits(0).says("VERIFIED");
    assert_ne!(lab.exec("node1", since).await.unwrap(), before);
    lab.rrecover(&renew).exits(0).says("no changes needed");
}
