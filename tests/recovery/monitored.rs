//! Exit codes, metrics and the support bundle, while a real cluster degrades and is recovered.

use super::keys::said;
use super::on_one_version;
use super::promtool::checked_metrics;
use super::rehearsal::Rehearsal;
use rrecover_lab::EtcdVersion;
use serde_json::Value;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::Command;

on_one_version!(monitoring_follows_an_outage_and_the_bundle_has_no_secrets);

/// The value of the first sample of a metric.
fn sample(metrics: &str, name: &str) -> f64 {
    let line = metrics.lines().find(|line| line.starts_with(&format!("rrecover_{name}{{")));
    line.and_then(|line| line.rsplit(' ').next()?.parse().ok()).unwrap()
}

async fn monitoring_follows_an_outage_and_the_bundle_has_no_secrets(version: EtcdVersion) {
    let mut lab = Rehearsal::three("monitor", version).await;
    let directory = tempfile::tempdir().unwrap();
    let (file, store) = (directory.path().join("m.prom"), directory.path().join("store"));
    std::fs::create_dir(&store).unwrap();
    let place = ["--store", store.to_str().unwrap(), "--cluster", "lab"];
    let list = [&["backup", "list", "--output", "json"][..], &place].concat();
    assert_eq!(lab.here(&list).exits(0).stdout, "");
    lab.back_up("etcd", &store);
    let backup: Value = lab.here(&list).exits(0).stdout.parse().unwrap();
    assert_eq!((&backup["state"], &backup["etcd"]["quorum"]), (&"complete".into(), &true.into()));

    let diagnose = |lab: &Rehearsal, code: i32, counts: &str| {
        let options = ["diagnose", "--exit-code", "--metrics", file.to_str().unwrap()];
        lab.rrecover(&[&options[..], &place].concat()).exits(code);
        let metrics = checked_metrics(&file);
        let found = ["quorum", "tolerated_failures", "healthy_voters"]
            .map(|name| sample(&metrics, &format!("etcd_{name}")).to_string());
        assert_eq!(found.join(" "), counts, "{metrics}");
        metrics
    };
    let metrics = diagnose(&lab, 0, "1 1 3");
    assert!((0.0..3600.0).contains(&sample(&metrics, "newest_backup_age_seconds")));
    assert!((1e-6..0.1).contains(&sample(&metrics, "etcd_quota_used_ratio")));
    assert!(sample(&metrics, "certificate_expiry_seconds") > 30.0 * 86_400.0);
    let closed = ["--store", "/dev/null/store", "--cluster", "lab"];
    lab.rrecover(&[&["diagnose", "--exit-code"][..], &closed].concat())
        .exits(10)
        .says("the backup store cannot be read");
    lab.lose(&["node3"]).await;
    diagnose(&lab, 10, "1 0 2");
    lab.lose(&["node2"]).await;
    lab.groups(&["node1", "node2", "node3"], &["node2", "node3"]);
    diagnose(&lab, 11, "0 0 0");
    lab.rrecover(&["diagnose"]).exits(0);

    lab.recover(&["-e", "note=planted-on-the-command-line"]).exits(0);
    bundle_has_evidence_and_no_secrets(&lab, directory.path()).await;
}

/// Every secret starts with `planted`.
async fn bundle_has_evidence_and_no_secrets(lab: &Rehearsal, directory: &Path) {
    let variables = directory.join("variables.yml");
    let text = "registry_password: planted-password\nharmless_name: planted-unnamed\n\
                ansible_become_password: planted-sudo\nusers: [{name: a, token: planted-nested}]\n";
    std::fs::write(&variables, text).unwrap();
    // etcd logs its environment, and what its unit prints is in the same log.
    let plant = r"printf '%s\n' ETCD_ROOT_PASSWORD=planted-root ETCD_S3_SECRET_KEY=planted-s3 \
            OTHER=planted-other >>/etc/etcd.env
        mkdir -p /etc/systemd/system/etcd.service.d
        printf '[Service]\nExecStartPost=/bin/cat /root/leak\n' >/etc/systemd/system/etcd.service.d/leak.conf
        printf '%s\n' 'evidence planted-password planted-nested https://me:planted-url@x' >/root/leak
        cat /etc/ssl/etcd/ssl/ca-key.pem >>/root/leak
        sed -i 's,^ExecStartPost=,&+,' /etc/systemd/system/etcd.service.d/leak.conf
        systemctl daemon-reload; systemctl restart etcd; sed -n 3p /root/leak";
    let key_line = lab.exec("node1", plant).await.unwrap();
    lab.wait_for_quorum("node1").await;

    let bundle = directory.join("bundle.tar.gz");
    let variables = format!("@{}", variables.display());
    lab.rrecover(&["diagnose", "-e", &variables, "--bundle", bundle.to_str().unwrap()]).exits(0);
    assert_eq!(bundle.metadata().unwrap().permissions().mode() & 0o777, 0o600);
    let names = said(Command::new("tar").arg("-tzf").arg(&bundle));
    for name in ["/diagnosis.json", "/inventory.json", "/hosts/node3-etcd.log", "/runs/01"] {
        assert!(names.contains(name), "{names}");
    }
    let text = said(Command::new("tar").arg("-xzOf").arg(&bundle));
    let leaks = |line: &&str| line.contains("planted") || line.contains(key_line.trim());
    assert_eq!(text.lines().filter(leaks).collect::<Vec<_>>(), [""; 0]);
    for evidence in ["evidence ***", "harmless_name", "ETCD_S3_SECRET_KEY", "quorum_lost_survivor"]
    {
        assert!(text.contains(evidence), "{evidence}");
    }
}
