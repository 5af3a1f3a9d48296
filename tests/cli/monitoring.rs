//! Monitoring without a cluster: nothing listens on the port of `hosts.ini`.

use super::promtool::{checked_metrics, promtool, succeeds};
use super::{home, rrecover};
use predicates::str::contains;
use serde_json::Value;
use std::os::unix::fs::MetadataExt as _;

#[cfg(feature = "test-hosts")]
#[test]
fn the_example_alerts_fire_when_they_should() {
    succeeds(promtool().args([
        "check",
        "rules",
        "--lint-fatal",
        "docs/examples/rrecover-alerts.yml",
    ]));
    succeeds(promtool().args(["test", "rules", "tests/cli/alerts.yml"]));
}

#[cfg(feature = "test-hosts")]
#[test]
fn an_unreachable_cluster_is_unknown_and_not_without_quorum() {
    let home = home();
    let (file, cluster) = (home.path().join("m.prom"), "a \"b\" \\ \nc");
    let diagnose = ["diagnose", "-i", "hosts.ini", "--metrics", "m.prom", "--cluster", cluster];
    rrecover(&home, &diagnose).assert().code(4);
    let first = file.metadata().expect("the metrics");
    rrecover(&home, &diagnose).args(["--exit-code", "--store", "."]).assert().code(12);
    let second = file.metadata().expect("the metrics");
    assert_ne!(first.ino(), second.ino(), "the file is replaced, not rewritten");
    assert_eq!(second.mode() & 0o777, 0o644);
    let metrics = checked_metrics(&file).replace(r#"cluster="a \"b\" \\ \nc""#, "C");
    for sample in [r#"{C,severity="unknown"} 1"#, r#"{C,host="node1"} 0"#, "backup_available{C} 0"]
    {
        assert!(metrics.contains(sample), "{metrics}");
    }
    assert!(!metrics.contains("quorum"), "{metrics}");
}

#[cfg(feature = "test-hosts")]
#[test]
fn a_failed_diagnosis_leaves_no_old_metrics_behind() {
    let home = home();
    let file = home.path().join("m.prom");
    std::fs::write(&file, "rrecover_etcd_quorum 1\n").expect("old metrics");
    rrecover(&home, &["diagnose", "-i", "gone.ini", "--exit-code", "--metrics", "m.prom"])
        .assert()
        .code(1);
    let metrics = checked_metrics(&file);
    assert!(
        metrics.contains(r#"{severity="unknown"} 1"#) && !metrics.contains("quorum"),
        "{metrics}"
    );
}

#[test]
fn a_file_that_cannot_be_written_fails_after_the_diagnosis() {
    let home = home();
    for option in ["--metrics", "--bundle"] {
        rrecover(&home, &["diagnose", "-i", "hosts.ini", option, "none/file"])
            .assert()
            .code(1)
            .stdout(contains("verdict:"))
            .stderr(contains("cannot write `none/file`"));
    }
}

#[test]
fn runs_are_listed_as_json() {
    let home = home();
    rrecover(&home, &["runs", "list", "-o", "json"]).assert().success().stdout("");
    let exec = ["exec", "all", "-i", "localhost,", "-e", "ansible_connection=local", "--"];
    rrecover(&home, &exec).arg("true").assert().success();
    rrecover(&home, &exec).arg("false").assert().code(2);
    for words in [&["runs", "list", "--output", "json"][..], &["runs", "-o", "json"]] {
        let listed = rrecover(&home, words).assert().success();
        let lines = String::from_utf8_lossy(&listed.get_output().stdout).into_owned();
        let runs: Vec<Value> = lines.lines().map(|line| line.parse().expect("JSON")).collect();
        let short =
            |run: &Value| format!("{} {} {}", run["state"], run["exit_code"], run["inventories"]);
        let expected = [r#""failed" 2 ["localhost,"]"#, r#""succeeded" 0 ["localhost,"]"#];
        assert_eq!(runs.iter().map(short).collect::<Vec<_>>(), expected);
        assert!(
            runs[0]["finished_at"].as_str().expect("a time").parse::<jiff::Timestamp>().is_ok()
        );
    }
}
