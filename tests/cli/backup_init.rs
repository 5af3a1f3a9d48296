//! `backup init`, and the commands that read its settings. No host is contacted.

use super::{home, rrecover};
use predicates::str::contains;

#[test]
fn nothing_is_written_for_an_invalid_name_or_over_another_clusters_key() {
    let home = home();
    let init = ["backup", "init", "store", "-i", "hosts.ini"];
    rrecover(&home, &init)
        .arg("--cluster=.hidden")
        .assert()
        .code(1)
        .stderr(contains("add `--cluster NAME`"));
    assert_eq!(home.path().read_dir().expect("the home").count(), 1);
    rrecover(&home, &init).arg("--cluster=prod").assert().success();
    let key = home.path().join(".config/rrecover/backup/prod/backup.key");
    let before = std::fs::read(&key).expect("the key file");
    std::fs::write(home.path().join("staging.ini"), "").expect("an inventory");
    for name in [&[][..], &["--cluster=staging"]] {
        let mut second =
            rrecover(&home, &["backup", "init", "store", "-i", "staging.ini", "--identity"]);
        second.arg(&key).args(name).assert().code(1).stderr(contains("is the key file of `prod`"));
    }
    assert_eq!(std::fs::read(&key).expect("the key file"), before);
}

#[test]
fn neither_store_nor_key_goes_into_the_directory_of_the_inventory() {
    let home = home();
    let inventory = home.path().join("prod");
    std::fs::create_dir(&inventory).expect("an inventory");
    let init = ["backup", "init", "-i", "prod"];
    for inside in [&["prod/backups"][..], &["."], &["store", "--identity=prod/key"]] {
        rrecover(&home, &init)
            .args(inside)
            .assert()
            .code(1)
            .stderr(contains("part of the inventory"));
        assert_eq!(inventory.read_dir().expect("the inventory").count(), 0);
    }
    rrecover(&home, &init).arg("prod/../store").assert().success();
    let settings =
        std::fs::read_to_string(inventory.join("rrecover-backup.cfg")).expect("settings");
    assert!(settings.contains("/store\n") && !settings.contains(".."), "{settings}");
}

#[test]
fn a_missing_inventory_is_named() {
    for command in [&["backup", "init", "store"][..], &["backup", "list"]] {
        let missing = contains("the inventory `nope` does not exist");
        rrecover(&home(), command).arg("-inope").assert().code(1).stderr(missing);
    }
}
