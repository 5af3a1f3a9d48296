//! Tests when the result of the trial becomes the restored data.

use super::{Bench, list};
use serde_json::json;
use std::os::unix::fs::MetadataExt as _;
use std::path::PathBuf;

#[tokio::test]
async fn the_result_of_the_trial_is_reused_unless_its_snapshot_or_token_differs() {
    for (mounted, token, rewrites) in
        [(false, "", false), (true, "", false), (false, "-x", false), (false, "", true)]
    {
        let mut bench = Bench::new("3.5", mounted);
        let token = format!("k8s_etcd-rr-01RUN{token}");
        let trial =
            bench.path(if mounted { "var/etcd/trial-01RUN" } else { "var/etcd.trial-01RUN" });
        let of_dead_run = PathBuf::from(trial.display().to_string().replace("01RUN", "00DEAD"));
        std::fs::create_dir(&of_dead_run).unwrap();
        std::fs::write(of_dead_run.join(".tested"), "").unwrap();
        bench.restore(json!({"trial": true, "reuse": true, "token": token})).await.unwrap();
        // While it is open, no other file can get its inode.
        let tested = std::fs::File::open(trial.join("member/snap/db")).unwrap();
        if rewrites {
            let snapshot = bench.path("snapshot.db");
            std::fs::write(&snapshot, std::fs::read(&snapshot).unwrap()).unwrap();
        }
        bench.restore(json!({"reuse": true})).await.unwrap();
        bench.assert_restored(mounted);
        let placed = bench.data_dir.join("member/snap/db").metadata().unwrap();
        let is_reused = placed.ino() == tested.metadata().unwrap().ino();
        assert_eq!(is_reused, token.ends_with("RUN") && !rewrites, "{token} {rewrites}");
        bench.assert_serves();
    }
}

#[tokio::test]
async fn a_trial_is_not_kept_if_it_takes_the_space_that_a_resumed_run_needs() {
    let bench = Bench::new("3.5", true);
    let trial = json!({"trial": true, "reuse": true, "needs_free_bytes": 300 << 20});
    bench.restore(trial).await.unwrap();
    assert_eq!(list(&bench.data_dir), ["lost+found", "member"]);
}
