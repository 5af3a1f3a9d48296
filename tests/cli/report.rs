//! The post-mortem, of runs that an earlier release made on a real lab.

use super::{home, rrecover};
use predicates::prelude::PredicateBooleanExt;
use predicates::str::contains;
use std::path::{Path, PathBuf};
use std::process::Command;

/// Markup that a host prints.
const MARKUP: &str = r#""><script>document.title='x'</script><img src=x onerror=alert(1)>"#;

/// The reports of a recovery from lost quorum, of a rollback, and of a task that fails with [`MARKUP`].
fn reports(home: &tempfile::TempDir) -> [PathBuf; 3] {
    let root = home.path().join(".local/state/rrecover/runs");
    std::fs::create_dir_all(&root).expect("a directory");
    let recorded =
        Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures/released/8b19e90/runs.tar.gz");
    assert!(
        Command::new("tar")
            .arg("-xzf")
            .arg(recorded)
            .current_dir(&root)
            .status()
            .expect("tar")
            .success()
    );
    let runs = std::fs::read_dir(&root).expect("the runs").flatten();
    let mut runs: Vec<_> = runs.map(|run| run.file_name()).collect();
    runs.sort();
    let play = serde_json::json!([{"hosts": "localhost", "gather_facts": false, "tasks": [{"name": MARKUP, "fail": {"msg": MARKUP}}]}]);
    std::fs::write(home.path().join("site.yml"), play.to_string()).expect("a playbook");
    rrecover(home, &["play", "site.yml", "-i", "localhost,", "-e", "ansible_connection=local"])
        .assert()
        .code(2);
    let all = std::fs::read_dir(&root).expect("the runs").flatten().map(|run| run.file_name());
    let failed: Vec<_> = all.filter(|run| !runs.contains(run)).collect();
    [&runs[0], &runs[1], &failed[0]].map(|run| {
        let page = home.path().join(run).with_extension("html");
        rrecover(home, &["runs", "report", "--html"]).arg(&page).arg(run).assert().success();
        page
    })
}

#[test]
fn a_report_starts_with_outage_loss_operator_and_cause() {
    let home = home();
    let [lost, rolled_back, failed] =
        reports(&home).map(|page| std::fs::read_to_string(page).expect("a page"));
    let mut rest = lost.as_str();
    for text in [
        "Over after ",
        "writes after revision 2 of node1",
        "alex",
        "quorum is lost",
        "<svg",
        "Timeline",
        "<details>",
    ] {
        rest = rest.split_once(text).expect(text).1;
    }
    assert!(rolled_back.contains("At most ") && rolled_back.contains("restored from the snapshot"));
    assert!(lost.contains("Possible") && !rolled_back.contains("Possible"));
    assert!(failed.contains("What failed") && failed.contains("&lt;script&gt;"), "{failed}");
    assert!(!failed.contains("<script") && !failed.contains("<img") && !failed.contains("Outage"));
    rrecover(&home, &["runs", "show", "--timeline"])
        .assert()
        .success()
        .stdout(contains("localhost  ").and(contains("X")));
}

mod slow {
    use super::*;
    use serde_json::Value;

    /// What Chromium makes of a page in a window of this width.
    fn rendered(page: &Path, width: u32, scheme: &str) -> Value {
        let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/tools/render_page.py");
        let output = Command::new("python3")
            .arg(script)
            .arg(page)
            .args([&width.to_string(), scheme])
            .output();
        let output = output.expect("python3");
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        serde_json::from_slice(&output.stdout).expect("JSON")
    }

    #[cfg(feature = "test-hosts")]
    #[test]
    fn chromium_shows_the_report_in_light_and_dark_and_on_a_phone() {
        let home = home();
        let [lost, _, failed] = reports(&home);
        for (width, scheme, background) in
            [(1200, "light", "rgb(255, 255, 255)"), (400, "dark", "rgb(18, 21, 27)")]
        {
            let page = rendered(&lost, width, scheme);
            assert_eq!(page["background"], background);
            assert_eq!(
                (&page["overflows"], &page["requests"]),
                (&false.into(), &0.into()),
                "{page}"
            );
            assert_eq!(
                page["first_screen"].as_array().expect("headings")[..4],
                ["Outage", "Data loss", "Operator", "Cause"]
            );
            assert_eq!((&page["circles"], &page["lanes"]), (&6.into(), &4.into()), "{page}");
            assert!(page["contrast"].as_f64().expect("a ratio") >= 4.5, "{page}");
            let text = page["text"].as_str().expect("the visible text");
            assert!(text.contains("Steps and notices") && !text.contains("systemctl"), "{text}");
        }
        let page = rendered(&failed, 1200, "light");
        assert!(page["text"].as_str().expect("the visible text").contains(MARKUP), "{page}");
        assert_eq!(page["active"], 0);
    }
}
