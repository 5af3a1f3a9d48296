//! What an operator sees of a recovery on a terminal, in tmux.

use super::rehearsal::{ALL, Rehearsal};
use std::process::Command;
use std::time::{Duration, Instant};

ci!(a_lost_quorum_takes_one_screen_before_the_question_and_ends_with_the_result);

/// Text that does not appear within this time never does.
const DEADLINE: Duration = Duration::from_secs(300);

/// A tmux server of its own, with one window that runs a recovery.
struct Window(tempfile::TempDir);

impl Window {
    fn open(lab: &Rehearsal, (columns, rows): (u16, u16)) -> Self {
        let window = Self(tempfile::tempdir().unwrap());
        let play = lab.command(&["play", "recover-control-plane", "-i", "inventory"]);
        let mut tmux = window.tmux();
        tmux.envs(play.get_envs().filter_map(|(name, value)| Some((name, value?))));
        tmux.args(["new-session", "-d", "-x", &columns.to_string(), "-y", &rows.to_string(), "-c"]);
        // The shell stays, and the screen with it.
        tmux.arg(lab.directory()).args(["sh", "-c", r#""$@"; echo "exit $?"; read -r _"#, "sh"]);
        assert!(tmux.arg(play.get_program()).args(play.get_args()).status().unwrap().success());
        window
    }

    fn tmux(&self) -> Command {
        let mut tmux = Command::new("tmux");
        tmux.args(["-u", "-f", "/dev/null", "-S"]).arg(self.0.path().join("socket"));
        tmux
    }

    /// All lines above the one that starts with `start`, also those that have scrolled away.
    async fn lines_above(&self, start: &str) -> Vec<String> {
        let began = Instant::now();
        loop {
            let output = self.tmux().args(["capture-pane", "-p", "-S", "-"]).output().unwrap();
            let text = String::from_utf8(output.stdout).unwrap();
            if let Some(count) = text.lines().position(|line| line.starts_with(start)) {
                return text.lines().take(count).map(str::to_owned).collect();
            }
            let ended = text.lines().any(|line| line.starts_with("exit "));
            assert!(!ended && began.elapsed() < DEADLINE, "no `{start}` in\n{text}");
            tokio::time::sleep(Duration::from_millis(500)).await;
        }
    }
}

impl Drop for Window {
    fn drop(&mut self) {
        let _ = self.tmux().arg("kill-server").status();
    }
}

async fn a_lost_quorum_takes_one_screen_before_the_question_and_ends_with_the_result() {
    let mut lab = Rehearsal::three("screen", crate::NEWEST).await;
    for size in [(80, 24), (120, 40)] {
        lab.lose(&ALL[1..]).await;
        let window = Window::open(&lab, size);
        let before = window.lines_above("Cluster ").await;
        assert!(before.len() <= 30, "{}", before.join("\n"));
        window.lines_above("Type `yes`").await;
        assert!(window.tmux().args(["send-keys", "yes", "Enter"]).status().unwrap().success());
        let lines = window.lines_above("exit 0").await;
        let text = lines.join("\n");
        crate::say(&text);
        assert!(lines.len() <= 70, "{text}");
        for word in ["skipped", "RKE", "k3s", "k0s", "OpenShift", "MicroShift"] {
            assert!(!text.contains(word), "`{word}` in\n{text}");
        }
        let (run, result) = text.split_once("\nVERIFIED").unwrap();
        assert!(run.contains("restored from node1") && run.contains("3/4 Restore etcd"), "{run}");
        for line in ["outage: etcd was already", "data loss: writes after", "ago, or earlier)"] {
            assert!(result.replace("\n    ", " ").contains(line), "no `{line}` in\n{result}");
        }
        assert!(lines.last().unwrap().contains("rrecover undo"), "{result}");
        lab.assert_members(&ALL).await;
        lab.assert_keys("node3").await;
    }
}
