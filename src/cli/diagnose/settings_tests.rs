//! Judges the results of the sweep's shape `settings-1`, in which one flag or setting is wrong or removed.

/// Checks the edits after which no new pod ran, and that the manual quotes their numbers.
#[test]
fn an_edit_that_stops_new_pods_is_an_alarm_and_is_named() {
    let table = std::fs::read_to_string("tests/fixtures/faults/settings-1.tsv").unwrap();
    let manual = std::fs::read_to_string("docs/evidence/reliability.md").unwrap();
    let rows = table.lines().map(|row| Vec::from_iter(row.split('\t')));
    let broken: Vec<_> = rows.filter(|row| row[3] == "no pod runs").collect();
    assert_eq!(broken.iter().find(|row| row[4].starts_with("ok")), None);
    let (named, all) = (broken.iter().filter(|row| row[5] != "not named").count(), broken.len());
    assert!(all > 0 && named * 10 >= all * 9, "{named} of {all}");
    assert!(manual.contains(&format!("| {named} of {all} |")), "{named} of {all}");
}
