//! The command line as a user meets it: its whole reference, its exit codes, its first words.
#![cfg_attr(
    not(feature = "test-hosts"),
    allow(dead_code, unused_imports, reason = "some helpers serve only the tests on hosts")
)]

mod backup_init;
mod completion;
mod inventory;
mod manual;
mod monitoring;
#[path = "../support/promtool.rs"]
mod promtool;
mod report;
mod vault;

use assert_cmd::Command;
use predicates::prelude::PredicateBooleanExt;
use predicates::str::contains;

/// The binary in an empty home.
fn rrecover(home: &tempfile::TempDir, arguments: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_rrecover"));
    command
        .args(arguments)
        .current_dir(home.path())
        .env("HOME", home.path())
        .env("COLUMNS", "100")
        .env_remove("XDG_CONFIG_HOME")
        .env_remove("XDG_STATE_HOME")
        .env_remove("RRECOVER_INVENTORY")
        .env_remove("ANSIBLE_INVENTORY")
        .env_remove("ANSIBLE_CONFIG");
    command
}

fn home() -> tempfile::TempDir {
    let home = tempfile::tempdir().expect("a temporary directory");
    let inventory = "node1 ansible_host=127.0.0.1 ansible_port=1 ip=127.0.0.1\n[etcd]\nnode1\n";
    std::fs::write(home.path().join("hosts.ini"), inventory).expect("an inventory");
    home
}

#[test]
fn the_version_names_the_commit_if_git_knows_it() {
    let mut git = std::process::Command::new("git");
    // `tools/test.py` names the commit that it has built: during its run, `HEAD` may move on.
    let built = std::env::var("RRECOVER_BUILT_AT").unwrap_or_else(|_| "HEAD".to_owned());
    git.args(["-C", env!("CARGO_MANIFEST_DIR"), "rev-parse", "--short", &built]);
    let commit = git.output().ok().filter(|output| output.status.success());
    let rest = commit.map_or_else(
        || "\n".to_owned(),
        |output| format!(" ({}", String::from_utf8_lossy(&output.stdout).trim()),
    );
    let version = format!("rrecover {}{rest}", env!("CARGO_PKG_VERSION"));
    rrecover(&home(), &["--version"]).assert().success().stdout(contains(version));
}

#[test]
fn a_snapshot_next_to_a_stored_backup_is_refused_in_every_form_of_variables() {
    let home = home();
    for (name, text) in [("snapshot.yml", "etcd_snapshot: a.db"), ("backup.yml", "backup: latest")]
    {
        std::fs::write(home.path().join(name), text).expect("a file of variables");
    }
    for snapshot in ["etcd_snapshot=a.db", r#"{"etcd_snapshot": "a.db"}"#, "@snapshot.yml"] {
        for backup in ["--at=5", "-ebackup=latest", r#"-e{"backup": "latest"}"#, "-e@backup.yml"] {
            let play = ["play", "restore-cluster-state", "-ihosts.ini", "-e", snapshot, backup];
            rrecover(&home, &play).assert().code(1).stderr(contains("both `etcd_snapshot` and"));
        }
    }
}

#[test]
fn a_recovery_reads_the_store_under_each_of_its_names() {
    for name in ["recover-single-node", "recover_control_plane.yml", "bootstrap-from-backup.yml"] {
        let play = ["play", name, "-ihosts.ini", "-ebackup=latest"];
        rrecover(&home(), &play).assert().code(1).stderr(contains("the backup store is not set"));
    }
}

#[test]
fn the_reference_is_what_it_was() {
    let home = home();
    let mut reference = String::new();
    for command in [
        &["--help"][..],
        &["play", "--help"],
        &["plan", "--help"],
        &["diagnose", "--help"],
        &["backup", "--help"],
        &["backup", "create", "--help"],
        &["backup", "verify", "--help"],
        &["exec", "--help"],
        &["runs", "--help"],
        &["inventory", "--help"],
        &["inventory", "mark-broken", "--help"],
        &["inventory", "add", "--help"],
        &["playbooks", "--help"],
        &["lab", "--help"],
        &["lab", "up", "--help"],
        &["lab", "break", "--help"],
    ] {
        let output = rrecover(&home, command).assert().success().get_output().stdout.clone();
        reference.push_str(&format!("$ rrecover {}\n", command.join(" ")));
        reference.push_str(&String::from_utf8_lossy(&output));
        reference.push('\n');
    }
    insta::assert_snapshot!("reference", reference);
}

/// `hosts.ini` has a host that nobody reaches.
#[test]
fn what_is_no_snapshot_is_refused_before_any_host_is_contacted() {
    let home = home();
    std::fs::write(home.path().join("junk.db"), "not a database").expect("a file");
    let open = |what: &str| {
        let arguments =
            ["backup", "open", what, "-i", "hosts.ini", "--", "kubectl", "get", "nodes"];
        rrecover(&home, &arguments).assert()
    };
    open("junk.db").code(3).stderr(contains("`junk.db` is not a snapshot"));
    open("nothing.db").code(1).stderr(contains("there is no file `nothing.db`"));
    rrecover(&home, &["backup", "open", "junk.db"]).assert().code(1);
    rrecover(&home, &["backup", "restore-objects", "junk.db"]).assert().code(1);
}

#[test]
fn a_usage_error_exits_with_1_and_says_what_to_type() {
    let home = home();
    rrecover(&home, &["play"]).assert().code(1).stderr(contains("PLAYBOOK"));
    rrecover(&home, &["play", "x", "--no-such-option"]).assert().code(1);
    rrecover(&home, &["diagnose"])
        .assert()
        .code(1)
        .stderr(contains("no inventory given").and(contains("-i PATH")));
    rrecover(&home, &["play", "recover-control-plan", "-i", "hosts.ini"])
        .assert()
        .code(1)
        .stderr(contains("recover-control-plane"));
    rrecover(&home, &["play", "recover-control-plane", "-i", "hosts.ini", "-l", "node2"])
        .assert()
        .code(1)
        .stderr(contains("node2").and(contains("nothing was contacted")));
}

#[test]
fn what_would_be_done_by_half_is_refused_before_any_contact_and_diagnosed() {
    let home = home();
    for variable in ["etcd_deployment_type=rkt", "trust_declared=perhaps", "broken_etcd=node1"] {
        let name = variable.split('=').next().expect("a name");
        let with = |words: &[&str]| {
            rrecover(&home, &[words, &["-i", "hosts.ini", "-e", variable]].concat()).assert()
        };
        with(&["play", "recover-control-plane", "--yes"])
            .code(1)
            .stderr(contains(name).and(contains("nothing was contacted")));
        // Nobody answers there.
        with(&["diagnose"]).code(4).stderr(contains("not checked: ").and(contains(name)));
    }
}

#[test]
fn a_group_that_is_given_as_a_variable_stops_the_run() {
    let home = home();
    std::fs::write(home.path().join("more.yml"), "broken_etcd: [node1]\n").expect("variables");
    for given in ["broken_etcd=node1", "{\"broken_etcd\": \"node1\"}", "@more.yml"] {
        rrecover(&home, &["plan", "recover-control-plane", "-i", "hosts.ini", "-e", given])
            .assert()
            .code(1)
            .stderr(contains("`rrecover inventory mark-broken node1 -i hosts.ini`"));
    }
}

#[test]
fn a_variable_that_nothing_reads_is_named() {
    let home = home();
    let playbook = "- hosts: all\n  gather_facts: false\n  tasks: [{debug: {msg: \"{{ word | default('') }}\"}}]\n";
    std::fs::create_dir(home.path().join("own")).expect("a directory");
    std::fs::write(home.path().join("own/site.yml"), playbook).expect("a playbook");
    let checked = |playbook: &str, variable: &str| {
        let arguments = ["play", playbook, "-i", "hosts.ini", "--syntax-check", "-e", variable];
        rrecover(&home, &arguments).assert()
    };
    // It would restore other data than was meant.
    for (variable, said) in [
        ("etcd_snapshto=x", "`-e etcd_snapshto=…` has no effect"),
        ("snapshot=x", "`-e snapshot=…` would override a value that the playbook computes"),
    ] {
        let refused = contains(said).and(contains("`etcd_snapshot`?"));
        checked("recover-control-plane", variable).code(1).stderr(refused);
    }
    let said = |playbook: &str, variable: &str| checked(playbook, variable).success();
    said("recover-control-plane", "surprise=x").stderr(contains("`-e surprise=…` has no effect"));
    // Kubespray's own looks like one of ours, and stops nobody.
    said("remove-node", "drain_fallback_grace_period=300").stderr(contains("has no effect"));
    // A word that only occurs in a playbook's text is not a variable.
    said("remove-node", "nodes=x").stderr(contains("did you mean `node`"));
    said("own/site.yml", "wrod=x").stderr(contains("`-e wrod=…` has no effect"));
    rrecover(&home, &["diagnose", "-i", "hosts.ini", "-e", "broken_etdc=node1"])
        .assert()
        .stderr(contains("`-e broken_etdc=…` has no effect").and(contains("`broken_etcd`?")));
    for (playbook, variable) in [
        ("recover-control-plane", "etcd_retries=10"),
        ("recover-control-plane", "ip=10.0.0.1"),
        ("recover-control-plane", "ansible_python_interpreter=/usr/bin/python3"),
        ("own/site.yml", "word=x"),
    ] {
        said(playbook, variable).stderr("");
    }
}

/// A vault, an undefined variable and a mistake in `ssh_config` that concern others stop nobody.
#[test]
fn a_diagnosis_looks_at_what_it_can_and_names_the_rest() {
    let home = home();
    let write = |name: &str, text: &str| {
        let path = home.path().join(name);
        std::fs::create_dir_all(path.parent().expect("a directory")).expect("a directory");
        std::fs::write(path, text).expect("a file");
    };
    write(
        "hosts.ini",
        "node1 ansible_host=127.0.0.1 ansible_port=1 ip=127.0.0.1\n\
         node2 ansible_host=127.0.0.1 ansible_port=1 ip='{{ nowhere }}'\n\
         [etcd]\nnode1\nnode2\n[monitoring]\ngrafana\n",
    );
    write("group_vars/monitoring.yml", "$ANSIBLE_VAULT;1.1;AES256\n3132\n");
    write(".ssh/config", "Host grafana\n  NoSuchOption 1\n");
    write("ansible.cfg", "[defaults]\nstrategy = free\n");
    rrecover(&home, &["diagnose", "-i", "hosts.ini"])
        .assert()
        .code(4)
        .stdout(contains("node1").and(contains("node2")))
        .stderr(
            contains("`ip` of `node2`")
                .and(contains("ansible.cfg:2:1: `strategy = free` is not supported"))
                .and(contains("monitoring").not()),
        );
    std::fs::remove_file(home.path().join("ansible.cfg")).expect("it is there");
    let list = |arguments: &[&str]| {
        rrecover(&home, &[&["inventory", "-i", "hosts.ini"], arguments].concat()).assert()
    };
    list(&["--graph"]).success();
    list(&["--host", "node1"]).success();
    for arguments in [&["--list"][..], &["--host", "grafana"]] {
        list(arguments)
            .code(1)
            .stderr(contains("group_vars/monitoring.yml").and(contains("--ask-vault-pass")));
    }
}

#[test]
fn a_missing_snapshot_is_refused_with_3_before_any_contact() {
    let home = home();
    let arguments = ["play", "recover-control-plane", "-i", "hosts.ini", "--yes", "-e"];
    rrecover(&home, &[&arguments[..], &["etcd_snapshot=none.db"]].concat())
        .assert()
        .code(3)
        .stderr(contains("none.db").and(contains("nothing was changed")));
}

#[test]
fn nothing_is_contacted_to_list_or_to_check_a_playbook() {
    let home = home();
    let play = |option| {
        let arguments = ["play", "recover-control-plane", "-i", "hosts.ini", option];
        rrecover(&home, &arguments).assert().success()
    };
    play("--syntax-check").stdout("");
    play("--list-tasks").stdout(contains("Restore one member"));
    play("--list-hosts").stdout(contains("Add an etcd member"));
    play("--list-tags");
    assert!(!home.path().join(".local").exists(), "no run was begun");
}

#[test]
fn a_step_of_a_recovery_cannot_be_left_out() {
    let home = home();
    for options in [
        &["--tags", "x"][..],
        &["--skip-tags", "x"],
        &["--start-at-task", "Finalize etcd's configuration"],
    ] {
        let arguments = ["play", "recover-control-plane", "-i", "hosts.ini"];
        rrecover(&home, &[&arguments[..], options].concat())
            .assert()
            .code(1)
            .stderr(contains(options[0]));
    }
}

#[test]
fn the_manual_and_completions_are_generated() {
    let home = home();
    rrecover(&home, &["man"]).assert().success().stdout(contains(".TH"));
    for shell in ["bash", "zsh", "fish"] {
        rrecover(&home, &["completions", shell]).assert().success().stdout(contains("rrecover"));
    }
    rrecover(&home, &["playbooks"]).assert().success().stdout(contains("recover-control-plane"));
    rrecover(&home, &["runs"]).assert().success().stdout(contains("no runs"));
}

#[test]
fn a_playbook_in_the_place_of_a_command_is_understood() {
    let home = home();
    for name in ["recover-control-plane", "recover_control_plane.yml", "own/site.yml"] {
        let command =
            format!("did you mean `rrecover play {name} -i 'my hosts.ini' -e token=***`?");
        // What has to be quoted is quoted.
        let command = command.replace("token=***", "'token=***'");
        rrecover(&home, &[name, "-i", "my hosts.ini", "-e", "token=hunter2"])
            .assert()
            .code(1)
            .stderr(contains(command));
    }
    rrecover(&home, &["pley"]).assert().code(1).stderr(contains("play"));
}

/// The first command in backticks of a text, and its words as a shell reads them.
fn printed(text: &str) -> (String, Vec<String>) {
    let command = text.split('`').find(|part| part.starts_with("rrecover ")).unwrap_or_default();
    let line = format!("set -- {command}; for word; do printf '%s\\0' \"$word\"; done");
    let output = std::process::Command::new("sh").args(["-c", &line]).output().expect("a shell");
    let words = String::from_utf8_lossy(&output.stdout).into_owned();
    (command.to_owned(), words.split_terminator('\0').skip(1).map(str::to_owned).collect())
}

#[test]
fn what_is_printed_to_be_typed_can_be_pasted() {
    let home = home();
    std::fs::rename(home.path().join("hosts.ini"), home.path().join("my hosts.ini"))
        .expect("a name");
    // The way out names the same inventory, and changes it.
    let play = ["play", "recover-control-plane", "-i", "my hosts.ini", "-e", "broken_etcd=node1"];
    let assert = rrecover(&home, &play).assert().code(1);
    let said = String::from_utf8_lossy(&assert.get_output().stderr).into_owned();
    let (command, words) = printed(&said);
    assert_eq!(command, "rrecover inventory mark-broken node1 -i 'my hosts.ini'", "{said}");
    let words: Vec<&str> = words.iter().map(String::as_str).collect();
    rrecover(&home, &words).assert().success();
    let hosts = std::fs::read_to_string(home.path().join("my hosts.ini")).expect("an inventory");
    assert!(hosts.contains("[broken_etcd]\nnode1"), "{hosts}");
}

#[test]
fn runs_are_listed_with_their_state_cluster_and_time() {
    let home = home();
    let play = "- name: Look\n  hosts: localhost\n  gather_facts: false\n  tasks:\n    \
                - name: Say so, at length\n      command: sh -c 'exit {{ code | default(0) }}'\n";
    std::fs::write(home.path().join("site.yml"), play).expect("a playbook");
    let run = ["play", "site.yml", "-i", "localhost,", "-e", "ansible_connection=local"];
    rrecover(&home, &run).assert().success();
    rrecover(&home, &[&run[..], &["-e", "code=3"]].concat()).assert().code(2);
    let output = rrecover(&home, &["runs"]).assert().success();
    let list = String::from_utf8_lossy(&output.get_output().stdout).into_owned();
    let lines: Vec<&str> = list.lines().collect();
    assert!(lines[0].starts_with("RUN ") && lines[0].ends_with("INVENTORY"), "{list}");
    assert!(lines[1].contains("failed (exit code 2)") && lines[1].contains("site.yml"), "{list}");
    assert!(lines[2].contains("succeeded") && lines[2].contains("localhost,"), "{list}");
    rrecover(&home, &["runs", "show"])
        .assert()
        .success()
        .stdout(contains("failed       localhost: Say so, at length"));
    rrecover(&home, &["resume"]).assert().code(1).stderr(contains("no interrupted run"));
}

#[test]
fn a_check_changes_nothing_and_says_so() {
    let home = home();
    let made = home.path().join("made");
    let play = format!(
        "- hosts: localhost\n  gather_facts: false\n  tasks:\n    - copy: {{content: x, dest: {}}}\n",
        made.display()
    );
    std::fs::write(home.path().join("site.yml"), play).expect("a playbook");
    let run = ["play", "site.yml", "-i", "localhost,", "-e", "ansible_connection=local", "--check"];
    rrecover(&home, &run).assert().success().stderr(
        contains("would change localhost").and(contains("Check mode: nothing was changed\n")),
    );
    assert!(!made.exists());
}

#[test]
fn one_command_runs_without_a_playbook() {
    let home = home();
    let local = ["-i", "localhost,", "-e", "ansible_connection=local"];
    let exec = |arguments: &[&str]| {
        rrecover(&home, &[&["exec", "all"], &local[..], arguments].concat()).assert()
    };
    exec(&["--", "echo one; echo two >&2"])
        .success()
        .stdout("localhost | CHANGED | rc=0 >>\none\ntwo\n");
    exec(&["-a", "echo no; exit 3"]).code(2).stdout(contains("localhost | FAILED | rc=3 >>\nno\n"));
    exec(&["-m", "ping"])
        .success()
        .stdout(contains("localhost | SUCCESS => {\n").and(contains("    \"ping\": \"pong\"")));
    let made = home.path().join("made");
    let touch = format!("path={} state=touch mode=0600", made.display());
    exec(&["-m", "file", "-a", &touch]).success().stdout(contains("localhost | CHANGED => {"));
    assert!(made.is_file());
    let remove = format!("path={} state=absent", made.display());
    exec(&["--check", "-m", "file", "-a", &remove]).success().stdout(contains("CHANGED"));
    assert!(made.is_file(), "check mode writes nothing");
    exec(&["-m", "file", "-a", "pth=made"]).code(1).stderr(contains("`path`"));
    exec(&["-m", "no_such_module"]).code(1).stderr(contains("no_such_module"));
}

#[test]
fn the_operator_s_own_configuration_counts() {
    let home = home();
    let write = |text: &str| {
        std::fs::write(home.path().join("ansible.cfg"), text).expect("a file");
    };
    write("[defaults]\ninventory = hosts.ini\nremote_user = admin\n");
    let list = ["inventory", "--list"];
    rrecover(&home, &list).assert().success().stdout(contains("node1"));
    write("[defaults]\ninventory = hosts.ini\nhash_behaviour = merge\n");
    rrecover(&home, &list).assert().code(1).stderr(
        contains("ansible.cfg:3:1: `hash_behaviour = merge` is not supported")
            .and(contains("combine")),
    );
}

#[test]
fn what_matches_no_host_is_said() {
    let home = home();
    rrecover(&home, &["exec", "-i", "hosts.ini", "ectd", "--", "true"])
        .assert()
        .code(1)
        .stderr(contains("did you mean `etcd`"));
    rrecover(&home, &["exec", "-i", "hosts.ini", "etcd"]).assert().code(1).stderr(
        contains("no command given").and(contains("`rrecover exec etcd -i hosts.ini -- uptime`")),
    );
    let text = "- name: odd\n  hosts: nowhere\n  gather_facts: false\n  tasks: [ping: ]\n";
    std::fs::write(home.path().join("site.yml"), text).expect("a playbook");
    rrecover(&home, &["play", "-i", "hosts.ini", "site.yml"])
        .assert()
        .success()
        .stderr(contains("play `odd`: no host matches"));
}

#[test]
fn a_failed_assertion_names_the_condition() {
    let home = home();
    let text =
        "- hosts: localhost\n  gather_facts: false\n  tasks: [assert: {that: [1 == 1, 1 == 2]}]\n";
    std::fs::write(home.path().join("site.yml"), text).expect("a playbook");
    let play = ["play", "site.yml", "-i", "localhost,", "-e", "ansible_connection=local"];
    rrecover(&home, &play)
        .assert()
        .code(2)
        .stderr(contains("1 == 2").and(contains("1 == 1").not()));
}

#[test]
fn a_step_whose_outcome_is_not_known_says_nothing_of_a_lock_that_was_not_taken() {
    let home = home();
    let play = "- hosts: localhost\n  gather_facts: false\n  tasks:\n    - command: sleep 30\n      \
                timeout: 1\n      ignore_errors: true\n";
    std::fs::write(home.path().join("site.yml"), play).expect("a playbook");
    let run = ["play", "site.yml", "-i", "localhost,", "-e", "ansible_connection=local", "--yes"];
    let said = contains("may or may not have finished").and(contains("lock stays").not());
    rrecover(&home, &run).assert().failure().stderr(said);
}
