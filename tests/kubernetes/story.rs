//! Runs a story: one lab that lives through many steps, as a cluster does.

use crate::rehearsal::Rehearsal;
use futures_util::FutureExt as _;
use rrecover_lab::Spec;
use std::panic::AssertUnwindSafe;
use std::time::Instant;

/// Declares the test `NAME::TIER`, which boots `SPEC` and gives the cluster to each step in turn.
macro_rules! story {
    ($tier:ident $name:ident: $spec:expr => $($step:path),+ $(,)?) => {
        $tier!($name);

        async fn $name() {
            let mut story = crate::story::Story::begin($spec).await;
            $(Box::pin(story.step(stringify!($step), async |cluster| $step(cluster).await)).await;)+
            story.end();
        }
    };
}

/// A cluster, and the names of the steps that have failed on it.
pub(crate) struct Story {
    cluster: Rehearsal,
    failed: Vec<&'static str>,
}

impl Story {
    /// Boots the lab, and waits for its nodes.
    pub(crate) async fn begin(spec: Spec) -> Self {
        let cluster = Rehearsal::with("story", spec).await;
        cluster.wait_ready(&cluster.node_names()).await.unwrap();
        assert!(cluster.becomes_healthy(), "the lab does not work");
        Self { cluster, failed: Vec::new() }
    }

    /// Runs a step, unless `RRECOVER_STEPS` has words and none is part of its name. After a failure, the story goes on
    /// only if the cluster is healthy.
    #[expect(clippy::print_stdout, reason = "the log shows where the time goes")]
    pub(crate) async fn step(
        &mut self,
        name: &'static str,
        step: impl AsyncFnOnce(&mut Rehearsal),
    ) {
        let words = std::env::var("RRECOVER_STEPS").unwrap_or_default();
        if !words.split(' ').any(|word| name.contains(word)) {
            return;
        }
        println!("step: {name}");
        let began = Instant::now();
        let passed = AssertUnwindSafe(step(&mut self.cluster)).catch_unwind().await.is_ok();
        println!(
            "step {} in {:.0?}: {name}",
            if passed { "passed" } else { "FAILED" },
            began.elapsed()
        );
        if !passed {
            self.failed.push(name);
            assert!(self.cluster.becomes_healthy(), "failed steps: {:?}", self.failed);
        }
    }

    /// Fails with the names of the failed steps.
    pub(crate) fn end(self) {
        assert!(self.failed.is_empty(), "failed steps: {:?}", self.failed);
    }
}
