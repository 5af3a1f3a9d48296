//! Verifies that etcd has no quorum, right before a step that is unsafe with quorum.

use crate::host_script::{HostScript, given};
use crate::{Args, Context, ModuleError, Outcome};
use rrecover_clients::etcdctl::{Etcdctl, LISTENER};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;
use tokio::time::{Instant, sleep_until};

/// A script that succeeds if etcd has no leader. It uses a watch, which fails immediately without a leader, whereas a
/// read would block until its timeout.
const LEADERLESS: &str =
    "timeout 2 etcdctl watch rrecover/quorum 2>&1 | grep -q 'etcdserver: no leader'";

/// etcd must have no leader at two moments that are this far apart, so that an election does not count as lost quorum.
const APART: Duration = Duration::from_secs(1);
/// The age up to which the run's last probe counts as the first of those two.
const RECENT: Duration = Duration::from_secs(4);

/// When the run's last probe ended, if it found etcd without a leader.
static PROBED: Mutex<Option<Instant>> = Mutex::new(None);

/// Records the result of a probe that has just ended, which can spare the check its wait.
pub fn note_probe(is_leaderless: bool) {
    *PROBED.lock().unwrap_or_else(PoisonError::into_inner) = is_leaderless.then(Instant::now);
}

/// Runs the check.
///
/// # Errors
/// Refuses if etcd has quorum. Also refuses if etcdctl fails for an unrelated reason, such as a rejected certificate,
/// because quorum is then unknown.
pub(super) async fn check(
    context: &Context,
    args: &Args,
    on_host: HostScript,
    etcdctl: &Etcdctl<'_>,
) -> Result<Outcome, ModuleError> {
    let listener = on_host
        .set("endpoint", &given(args, "endpoint")?.unwrap_or_default())
        .then(LISTENER)
        .then("! nobody_listens || echo none\n")
        .output(context)
        .await?;
    if listener.success() && listener.stdout_text().trim() == "none" {
        return Ok(Outcome::ok("etcd is not running: no process listens on its client port"));
    }
    let watch = etcdctl.script(LEADERLESS);
    let probed = *PROBED.lock().unwrap_or_else(PoisonError::into_inner);
    let first = match probed.filter(|at| at.elapsed() < RECENT) {
        None => watch.output(context).await?.success().then(Instant::now),
        recent => recent,
    };
    if let Some(first) = first {
        sleep_until(first + APART).await;
        if watch.output(context).await?.success() {
            return Ok(Outcome::ok("there is no quorum: etcd has no leader"));
        }
    }
    // Without `--debug`, etcdctl 3.4 prints the same error for a refused connection and a rejected certificate.
    let read = etcdctl.call(&["--debug", "get", "rrecover/quorum"]).await?;
    if read.success() {
        return Err(ModuleError::Refused {
            reason: "a linearizable read succeeded: the cluster has quorum again (I-03)".to_owned(),
            hint: "run the command again to probe the cluster and make a new plan".to_owned(),
        });
    }
    let doubt = match evidence(&read.stderr_text()) {
        Ok(proof) => return Ok(Outcome::ok(format!("there is no quorum: {proof}"))),
        Err(doubt) => doubt,
    };
    Err(ModuleError::Refused {
        reason: format!("cannot tell whether there is a quorum: {doubt} (I-03)"),
        hint:
            "make `etcdctl` work on the host (check the certificates and endpoint), or stop etcd on the host"
                .to_owned(),
    })
}

/// Interprets a failed linearizable read: `Ok` with the evidence that there is no quorum, or `Err` with the reason why
/// the failure is inconclusive.
pub(super) fn evidence(stderr: &str) -> Result<&'static str, String> {
    // Error messages that mean etcd is running but rejected this client.
    const DOUBTS: [&str; 4] = ["x509", "tls: ", "certificate", "auth token"];
    // Connection errors that mean etcd is down. Any other connection error is inconclusive.
    const DOWN: [&str; 3] = ["connection refused", "i/o timeout", "context deadline exceeded"];
    const PROOFS: [(&str, &str); 5] = [
        ("connection refused", "etcd is not listening"),
        ("etcdserver: no leader", "etcd has no leader"),
        ("etcdserver: request timed out", "a linearizable read is not answered in time"),
        ("Error: context deadline exceeded", "a linearizable read is not answered in time"),
        // Under load, etcdctl 3.4 reports the timeout as `rpc error: code = Unknown desc = …`.
        ("desc = context deadline exceeded", "a linearizable read is not answered in time"),
    ];
    let has = |line: &str, signs: &[&str]| signs.iter().any(|sign| line.contains(sign));
    let lines = || stderr.lines().filter(|line| !line.starts_with("ETCDCTL_"));
    let failed = ["failed to connect", "last connection error"];
    let doubt =
        lines().find(|line| has(line, &DOUBTS) || (has(line, &failed) && !has(line, &DOWN)));
    if let Some(line) = doubt {
        return Err(line.trim().to_owned());
    }
    if !lines().any(|line| has(line, &failed)) && stderr.contains("TransientFailure") {
        return Err("etcdctl could not connect and does not say why".to_owned());
    }
    let proof = PROOFS.iter().find(|(sign, _)| lines().any(|line| line.contains(sign)));
    let last = || lines().rfind(|line| !line.trim().is_empty()).unwrap_or("etcdctl gave no reason");
    proof.map(|(_, meaning)| *meaning).ok_or_else(|| last().trim().to_owned())
}
