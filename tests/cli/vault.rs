//! Encrypted values: who needs the password, and when.

use super::{home, rrecover};
use predicates::prelude::PredicateBooleanExt;
use predicates::str::contains;

/// `kubeadm` under the password `pw`.
const SEALED: &str = "\
etcd_deployment_type: !vault |
          $ANSIBLE_VAULT;1.1;AES256
          62386563376462626663393135346264333333633232373665373430326564333930646465353032
          6238636331303435663363353238313339376632643636370a316639626231616636623536393730
          34613336313162643933643930353836326536333034363037383139343831366331643334613433
          3964633334336261620a383730646331326664363831353638386266303832626638373338653236
          3962
";

#[test]
fn a_vaulted_value_needs_its_password_only_when_it_is_read() {
    let home = home();
    std::fs::create_dir(home.path().join("group_vars")).expect("a directory");
    let write = |name: &str, text: &str| {
        std::fs::write(home.path().join(name), text).expect("a file");
    };
    write("group_vars/all.yml", SEALED);
    write("pw", "pw\n");
    write("wrong", "xy\n");
    let run = |arguments: &[&str]| rrecover(&home, arguments).assert();
    let listed = contains("__ansible_vault").and(contains("__place").not());
    run(&["inventory", "-i", "hosts.ini", "--list"]).success().stdout(listed);
    run(&["play", "recover-control-plane", "-i", "hosts.ini", "--list-tasks"]).success();
    let diagnose = ["diagnose", "-i", "hosts.ini"];
    // Whoever only looks goes on without it; nobody answers there.
    run(&diagnose).code(4).stderr(
        contains("not checked: ")
            .and(contains("group_vars/all.yml:1:23: the content is encrypted"))
            .and(contains("--vault-password-file")),
    );
    let recover = ["plan", "recover-control-plane", "-i", "hosts.ini"];
    run(&recover).code(1).stderr(contains("content is encrypted"));
    run(&[&recover[..], &["--vault-id", "dev@wrong"]].concat())
        .code(1)
        .stderr(contains("no vault password decrypts this; tried: `dev`"));
    let graph = ["inventory", "-i", "hosts.ini", "--graph", "--vars"];
    for arguments in
        [&["--vault-password-file", "pw"][..], &["--vault-id", "dev@wrong", "--vault-id", "x@pw"]]
    {
        run(&[&graph[..], arguments].concat()).success().stdout(contains("kubeadm"));
        // It could be read: the host is looked for, which does not answer.
        run(&[&diagnose[..], arguments].concat()).code(4).stdout(contains("unreachable"));
    }
    write("ansible.cfg", "[defaults]\nvault_password_file = pw\n");
    run(&graph).success().stdout(contains("kubeadm"));
    rrecover(&home, &graph).env("ANSIBLE_VAULT_PASSWORD_FILE", "wrong").assert().code(1);
}

#[test]
fn a_vaulted_value_of_a_play_is_opened_when_it_is_read() {
    let home = home();
    let write = |name: &str, text: &str| {
        std::fs::write(home.path().join(name), text).expect("a file");
    };
    let sealed = SEALED.trim_end().replace('\n', "\n    ");
    write("pw", "pw\n");
    write(
        "site.yml",
        &format!(
            "- hosts: all\n  gather_facts: false\n  vars:\n    {sealed}\n  tasks:\n    - command: touch {{{{ etcd_deployment_type }}}}\n      args: {{chdir: {}}}\n",
            home.path().display()
        ),
    );
    let play = ["play", "site.yml", "-i", "localhost,", "-e", "ansible_connection=local", "--yes"];
    rrecover(&home, &play).assert().failure().stderr(contains("site.yml:4:27: the content is"));
    rrecover(&home, &[&play[..], &["--vault-password-file", "pw"]].concat())
        .assert()
        .success()
        .stdout(contains("kubeadm").not());
    assert!(home.path().join("kubeadm").is_file(), "the command had the plain text");
}
