use super::*;
use clap::CommandFactory;

fn typed(line: &str) -> Typed {
    let grammar = crate::cli::Cli::command();
    let words = rrecover_playbook::modules::split_words(line).unwrap();
    let line = Line::read(&grammar, words).unwrap();
    Typed { grammar, line, unread: OnceLock::new() }
}

/// What becomes of a hint after this command.
fn hint(line: &str, text: &str) -> String {
    typed(line).text(&format!("hint: {text}"), true).split_off("hint: ".len())
}

#[test]
fn commands_in_messages_reach_the_cluster_that_was_reached() {
    let line = "rrecover play remove-node -i inventory/my\\ cluster -e a=b -e node=node9 -J admin@gate --become \
                --private-key key --vault-password-file pw --yes -l node1";
    let shown =
        hint(line, "bring it back first: `rrecover play recover-control-plane`, then again");
    assert_eq!(
        shown,
        "bring it back first: `rrecover play recover-control-plane -i 'inventory/my cluster' -e a=b \
         --vault-password-file pw --private-key key -J admin@gate -b`, then again"
    );
    assert!(
        hint(line, "`rrecover diagnose` tells").starts_with("`rrecover diagnose -i 'inventory/my")
    );
    assert_eq!(hint(line, "`rrecover runs` lists them"), "`rrecover runs` lists them");
}

#[test]
fn what_is_left_after_a_run_is_advised_without_its_limit() {
    let typed =
        typed("rrecover play recover-control-plane -i hosts.ini --limit etcd").without_limit();
    assert_eq!(
        typed.text("next: rrecover play recover-control-plane", false),
        "next: rrecover play recover-control-plane -i hosts.ini"
    );
}

#[test]
fn an_option_in_a_hint_is_added_to_the_command_that_was_typed() {
    let line = "rrecover play recover-control-plane.yml -i hosts.ini -e rr_fence_confirmed=node2 -l node1 --yes";
    assert_eq!(
        hint(line, "if it is off: `-e rr_fence_confirmed=node1`"),
        "if it is off: `rrecover play recover-control-plane.yml -i hosts.ini -e rr_fence_confirmed=node1 -l node1 \
         --yes`"
    );
    assert_eq!(
        hint(line, "`--limit node1,node2`, or no limit"),
        "`rrecover play recover-control-plane.yml -i hosts.ini -e rr_fence_confirmed=node2 -l node1,node2 --yes`, \
         or no limit"
    );
    // What is only spoken of stays as it is.
    for text in [
        "or run without `--yes`, and answer the question",
        "run again without `--limit`",
        "leave out `-e etcd_snapshot=…` to repair the members",
        "see `journalctl -u etcd`",
    ] {
        assert_eq!(hint(line, text), text);
    }
    let cause = "  caused by: `-e a=b` is not read";
    assert_eq!(typed(line).text(cause, true), cause, "only hints name what to type");
}

#[test]
fn what_was_said_of_one_moment_is_not_said_again_later() {
    let line = "rrecover play recover-control-plane -i h -e rr_fence_confirmed=node2 -e etcd_snapshot=s.db";
    let later = hint(line, "bring node3 back online, then `rrecover play recover-control-plane`");
    let command = "`rrecover play recover-control-plane -i h -e etcd_snapshot=s.db`";
    assert_eq!(later, format!("bring node3 back online, then {command}"));
}

#[test]
fn a_variable_that_nothing_reads_is_not_handed_on() {
    let typed = typed("rrecover diagnose -i h -e etcd_snapshoot=/x -e a=b");
    typed.unread.set(vec!["etcd_snapshoot".to_owned()]).unwrap();
    let next = typed.text("next: rrecover play recover-control-plane", false);
    assert_eq!(next, "next: rrecover play recover-control-plane -i h -e a=b");
}

#[test]
fn exec_does_not_inherit_the_variables_of_a_recovery() {
    let typed =
        typed("rrecover play recover-control-plane -i h -e rr_restore_from=a -e ansible_user=b");
    let hint = typed.text("next: rrecover exec a -- true", false);
    assert!(hint.contains("ansible_user=b") && !hint.contains("rr_restore_from"), "{hint}");
}

#[test]
fn nothing_is_completed_twice_and_a_command_may_end_its_line() {
    let typed = typed("rrecover diagnose -i a -i b -e @vars.yml -e x=1");
    let once = typed.text("next: rrecover play recover-control-plane -e x=2", false);
    assert_eq!(once, "next: rrecover play recover-control-plane -i a -i b -e @vars.yml -e x=2");
    assert_eq!(typed.text(&once, false), once);
    // A whole line is copied with its marks, which a shell would take for its own.
    let line = typed.text("first:\n  rrecover inventory --graph", false);
    assert_eq!(line, "first:\n  rrecover inventory -i a -i b -e @vars.yml -e x=1 --graph");
}

#[test]
fn secrets_are_asked_for_instead() {
    let line = "rrecover play recover-control-plane -i h -e ansible_become_password=hunter2 -e api_token=hunter3";
    let shown = hint(line, "`rrecover diagnose`");
    assert_eq!(shown, "`rrecover diagnose -i h -e 'api_token=***' -K`");
}

#[test]
fn whole_commands_parse() {
    let line =
        "rrecover backup create --store /b --cluster c -i hosts.ini --recipient r --sign-with k";
    for text in ["`rrecover backup list`", "`rrecover diagnose`", "`rrecover inventory --graph`"] {
        let shown = hint(line, text);
        let words = rrecover_playbook::modules::split_words(shown.trim_matches('`')).unwrap();
        assert!(crate::cli::Cli::command().try_get_matches_from(words).is_ok(), "{shown}");
    }
}

/// The command line of `undo` for a run that was started as `old`, and had set these variables.
fn inherited(old: &str, undo: &str, set: &[&str]) -> String {
    let Typed { grammar, line, .. } = typed(old);
    let whole = line.inherited_by(&grammar, &typed(undo).line, |name| set.contains(&name));
    whole.unwrap().text(&grammar).unwrap()
}

#[test]
fn an_undo_inherits_the_way_to_the_cluster_and_no_consent() {
    let old = "rrecover play restore-cluster-state -i inv -u ann --yes --take-over -l etcd -e etcd_snapshot=old.db \
               -e 'a=b rr_fence_confirmed=node3' -e etcd_snapshot_without_digest=true";
    let set = ["etcd_snapshot", "a", "rr_fence_confirmed"];
    assert_eq!(inherited(old, "rrecover undo", &set), "rrecover undo -i inv -e a=b -u ann");
    assert_eq!(
        inherited(old, "rrecover undo -u bob -e rr_fence_confirmed=node2", &set),
        "rrecover undo -i inv -e a=b -e rr_fence_confirmed=node2 -u bob"
    );
    let undo = "rrecover undo 01M --yes -i inv -e rr_fence_confirmed=node2";
    assert_eq!(inherited(undo, "rrecover undo", &set), "rrecover undo -i inv");
}

#[test]
fn an_undo_overrides_consent_that_was_given_in_a_file() {
    let old = "rrecover play recover-control-plane -i inv -e @night.yml";
    assert_eq!(
        inherited(old, "rrecover undo", &["rr_fence_confirmed", "skip_confirmation"]),
        r#"rrecover undo -i inv -e @night.yml -e '{"rr_fence_confirmed":null,"skip_confirmation":false}'"#
    );
}
