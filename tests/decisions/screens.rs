//! The screen before the question.

use super::input::{EXPIRING, Input};
use rrecover_decisions::decision::Decision;
use rrecover_playbook::plan::Plan;
use rrecover_report::{Style, summary};

const COLUMNS: usize = 80;

fn screen(decision: &Decision, plan: &Plan) -> String {
    summary(decision, plan, Style::Plain, Some(COLUMNS))
}

/// Fails if the summary takes more than 30 lines, where long ones break between words and go on indented.
pub(crate) fn assert_fits(decision: &Decision, plan: &Plan) {
    let text = screen(decision, plan);
    let lines = |line: &str| {
        let next = |(lines, used): (usize, usize), word: &str| match used + 1 + word.len() {
            ..=COLUMNS => (lines, used + 1 + word.len()),
            _ => (lines + 1, 2 + word.len()),
        };
        line.split(' ').fold((1, 0), next).0
    };
    assert!(text.lines().map(lines).sum::<usize>() < 30, "{text}");
}

#[test]
fn the_most_common_recoveries() {
    let (input, mut text) = (Input::stand_in("kubespray"), String::new());
    for case in [
        ("stopped", "recover-control-plane", ""),
        ("host-off", "recover-control-plane", ""),
        ("member-lost", "recover-control-plane", ""),
        ("quorum-lost", "recover-control-plane", ""),
        ("healthy", "restore-cluster-state", super::SNAPSHOT),
        (EXPIRING, "recover-certificates", ""),
    ] {
        let (decision, plan) = super::plan(&input, case).unwrap().unwrap();
        text += &format!("\n# {}: {}\n{}", case.0, case.1, screen(&decision, &plan));
    }
    insta::with_settings!({ omit_expression => true, prepend_module_to_snapshot => false }, {
        insta::assert_snapshot!("screens", text);
    });
}
