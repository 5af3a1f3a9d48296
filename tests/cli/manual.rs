//! Help for playbooks, and manual pages as groff formats them.

use super::{home, rrecover};
use predicates::prelude::PredicateBooleanExt;
use predicates::str::contains;
use std::process::Command;

#[test]
fn help_after_a_playbook_describes_that_playbook() {
    let home = home();
    for words in [
        &["play", "recover-control-plane", "--help"][..],
        &["plan", "recover_control_plane.yml", "-h"],
        &["play", "--help", "-i", "hosts.ini", "recover-control-plane"],
    ] {
        let mut help = rrecover(&home, words).assert().success();
        for text in [
            "Recovers the control plane",
            "-e rr_fence_confirmed=HOST",
            "-e rr_may_lack_writes=",
            "-e trust_declared=",
            "[default: 1000000000]",
            "etcd_retries=4",
            "Examples:\n  rrecover play recover-control-plane -i ",
        ] {
            help = help.stdout(contains(text));
        }
        help.stdout(contains("drain_timeout").not());
    }
    let shown = rrecover(&home, &["playbooks", "show", "scale"]).assert().success();
    shown.stderr(contains("`rrecover man scale`"));
    std::fs::write(home.path().join("scale.yml"), "[]").expect("a playbook");
    for words in [&["play", "--help"][..], &["play", "scale.yml", "--help"]] {
        rrecover(&home, words).assert().success().stdout(contains("--take-over"));
    }
}

#[test]
fn pages_are_found_by_command_playbook_and_page_name() {
    let home = home();
    for (words, text) in [
        (&["man", "backup", "create"][..], "recipient"),
        (&["man", "rrecover-backup-create"], "recipient"),
        (&["man", "remove-node"], "drain_timeout"),
        (&["man", "play", "remove_node.yml"], "drain_timeout"),
    ] {
        rrecover(&home, words).assert().success().stdout(contains(".TH").and(contains(text)));
    }
    rrecover(&home, &["man", "pley"]).assert().code(1).stderr(contains("did you mean `play`"));
    rrecover(&home, &["man", "remove-nod"]).assert().code(1).stderr(contains("`remove-node`"));
}

#[cfg(feature = "test-hosts")]
#[test]
fn installed_pages_format_without_warnings_and_refer_only_to_each_other() {
    let home = home();
    rrecover(&home, &["man", "--install", "share/man1"]).assert().success();
    let directory = home.path().join("share/man1");
    let reference = regex::Regex::new(r"(rrecover[a-z0-9-]*)\(1\)").expect("a pattern");
    let files = std::fs::read_dir(&directory).expect("the pages");
    let files: Vec<_> = files.map(|file| file.expect("a page").path()).collect();
    for file in &files {
        let page = std::fs::read_to_string(file).expect("a page").replace('\\', "");
        for name in reference.captures_iter(&page) {
            assert!(files.contains(&directory.join(format!("{}.1", &name[1]))), "{}", &name[0]);
        }
    }
    let mut groff = Command::new("groff");
    let output = groff.args(["-k", "-man", "-Tutf8", "-P-cbou", "-wmac", "-wescape"]).args(&files);
    let output = output.output().expect("groff");
    assert_eq!(String::from_utf8_lossy(&output.stderr), "");
    let text = String::from_utf8_lossy(&output.stdout);
    for part in ["EXAMPLES", "EXIT STATUS", "RRECOVER_INVENTORY", "/var/lib/rrecover on hosts"] {
        assert!(text.contains(part), "{part}");
    }
    assert!(!text.contains(".md"), "a link is left");
    rrecover(&home, &["man", "--install", "hosts.ini/man1"])
        .assert()
        .code(1)
        .stderr(contains("cannot write manual pages to `hosts.ini/man1`"));
}
