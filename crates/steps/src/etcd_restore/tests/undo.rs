//! Tests that undoing a restore brings back the old data and deletes nothing.

use super::super::undo_script;
use super::{Bench, list};
use crate::Args;
use rrecover_testing::newest_etcd;
use serde_json::json;
use std::process::Command;

impl Bench {
    /// The old data is in place, what was restored is beside it, and the next look is told.
    fn assert_undone(&self, mounted: bool) {
        let undone = if mounted { "var/etcd/undone-01RUN" } else { "var/etcd.undone-01RUN" };
        assert!(self.path(undone).join("member/snap/db").exists());
        assert!(!self.path(undone).join("member/old").exists());
        assert_eq!(std::fs::read_to_string(self.data_dir.join("member/old")).unwrap(), "old");
        assert!(!self.aside(mounted).exists());
        assert!(list(&self.path("state/restored")).is_empty(), "no restore is on record");
        assert_eq!(std::fs::read_to_string(self.path("state/undone")).unwrap(), "01RUN\n");
    }
}

#[tokio::test]
async fn a_restore_that_was_taken_back_can_be_done_again() {
    for (mounted, follows) in [(false, false), (true, true)] {
        let mut bench = Bench::new(newest_etcd(), mounted);
        bench.restore(json!({"follows": follows})).await.unwrap();
        bench.assert_restored(mounted);
        let undone = json!({"state": "undone", "unit": "etcd"});
        bench.restore(undone.clone()).await.unwrap();
        bench.assert_undone(mounted);
        bench.restore(undone).await.unwrap();
        bench.assert_undone(mounted);
        bench.restore(json!({"token": "k8s_etcd-rr-01RUN-alone"})).await.unwrap();
        bench.assert_serves();
    }
}

#[tokio::test]
async fn taking_it_back_is_finished_after_it_was_killed_anywhere() {
    for mounted in [false, true] {
        for mark in ["aside_made", "taken_out", "put_back"] {
            if mark == "aside_made" && !mounted {
                continue;
            }
            let bench = Bench::new(newest_etcd(), mounted);
            bench.restore(json!({})).await.unwrap();
            let args = bench.args(&json!({"state": "undone", "unit": "etcd"}));
            let args = Args(args.as_object().unwrap().clone());
            let script = undo_script(&bench.cluster.context(), &args).await.unwrap();
            let cut = script.text().replace(&format!("#@ {mark}\n"), "kill -9 $$\n");
            assert_ne!(cut, script.text());
            assert!(!Command::new("sh").arg("-c").arg(&cut).status().unwrap().success());
            bench.restore(json!({"state": "undone", "unit": "etcd"})).await.unwrap();
            bench.assert_undone(mounted);
        }
    }
}
