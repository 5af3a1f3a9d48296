//! Plants secrets in a host's configuration, and searches everything that rrecover prints or stores for them.

use crate::cut_off::Operator;
use crate::keys::said;
use std::process::Command;

/// The script that plants them. It prints the files that it has changed.
pub(crate) const PLANT: &str = include_str!("decoys.sh");

/// Runs each kind of diagnosis, then a recovery, and a diagnosis with a bundle. Returns the recovery's exit code.
pub(crate) fn assert_none_leaks(operator: &impl Operator) -> Option<i32> {
    let (inventory, state) = (operator.inventory(), operator.state());
    std::fs::create_dir_all(&state).unwrap();
    let bundle = state.with_file_name("bundle.tar.gz");
    let (mut all, mut code) = (String::new(), None);
    for line in [
        "diagnose",
        "diagnose --layout",
        "diagnose --output json",
        "plan recover-control-plane",
        "play recover-control-plane --yes --output json",
        &format!("diagnose --bundle {}", bundle.display()),
    ] {
        let mut command = operator.command(&line.split(' ').collect::<Vec<_>>());
        let output = command.arg("-i").arg(&inventory).output().unwrap();
        assert!(!output.stdout.is_empty(), "{line}: {output:?}");
        all += &String::from_utf8_lossy(&[output.stdout, output.stderr].concat());
        code = if line.starts_with("play") { output.status.code() } else { code };
    }
    all += &said(Command::new("tar").arg("-xzOf").arg(&bundle));
    // The copies of snapshots are not text.
    let stored =
        Command::new("find").arg(&state).args(["-type", "f", "-exec", "cat", "{}", "+"]).output();
    let stored = stored.unwrap();
    assert!(stored.status.success());
    all += &String::from_utf8_lossy(&stored.stdout);
    let before = |at: usize| all.get(at.saturating_sub(200)..at + 8).unwrap_or("decoy");
    let leaks: Vec<_> = all.match_indices("decoy").map(|(at, _)| before(at)).collect();
    assert_eq!(leaks.first(), None, "{} leaks", leaks.len());
    code
}
