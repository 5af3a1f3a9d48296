//! Reads the local state of one host. The readers of etcd and of Kubernetes share their batches.

use crate::collector::{Answers, Collector, Pending, Transcript};
use crate::host::{Look, LookError};
use crate::kube::Kubernetes;
use crate::recording::{self, Recording};
use crate::{ProbeHost, ProbeLimits};
use rrecover_ssh::{Connection, RunAs};
use rrecover_state::kube::status::KubeHost;
use std::sync::{Mutex, PoisonError};

/// The results of both readers. That of Kubernetes is `None` if it was not asked for.
type Both = (Look, Option<Result<KubeHost, LookError>>);

/// Reads etcd if the `target` has it, and Kubernetes if `kube` is given. Calls `has_etcd` once that part is complete.
///
/// # Errors
/// The host did not answer, or commands do not run as root.
pub(crate) async fn read(
    (connection, run_as): (&dyn Connection, Option<RunAs>),
    target: &ProbeHost,
    kube: Option<Kubernetes<'_>>,
    limits: &ProbeLimits,
    has_etcd: impl Fn() + Sync,
) -> Result<Both, LookError> {
    let mut collector =
        Collector::new(connection, run_as, limits, &target.paths.bin_dir).identifying();
    collector.transcript = recording::directory().map(|_| Transcript::default());
    let of_etcd = |host: &Answers| {
        if target.etcd { Look::read(host, &target.paths) } else { Ok(Look::default()) }
    };
    // A reader that has finished is not run again.
    let finished = Mutex::new((None, None));
    let both = |host: &Answers| {
        let (look, node) = &mut *finished.lock().unwrap_or_else(PoisonError::into_inner);
        if look.is_none() {
            *look = of_etcd(host).ok();
        }
        if node.is_none() {
            *node = kube.as_ref().and_then(|it| it.read(host).ok());
        }
        look.as_ref().filter(|_| !host.is_empty()).inspect(|_| has_etcd());
        (look.is_some() && node.is_some() == kube.is_some()).then_some(()).ok_or(Pending)
    };
    let failure = match Box::pin(collector.read(both)).await {
        Err(error @ (LookError::Transport(_) | LookError::NotRoot(_))) => return Err(error),
        other => other.err().unwrap_or(LookError::Unanswered(Vec::new())),
    };
    let (look, node) = finished.into_inner().unwrap_or_else(PoisonError::into_inner);
    let alone = match look {
        Some(look) if !collector.identifies => Ok(look),
        // The failure may concern only Kubernetes.
        None if kube.is_some() && node.is_none() => Box::pin(collector.read(of_etcd)).await,
        _ => Err(failure.clone()),
    };
    let look = match alone {
        Err(LookError::Unanswered(late)) => {
            Box::pin(Look::partial(&mut collector, &target.paths, late)).await?
        }
        found => found?,
    };
    let node = match (kube, node) {
        // Or only etcd, which is known if it was a command.
        (Some(kube), None) if collector.knows_late() => {
            Some(Box::pin(collector.read(|host| kube.read(host))).await)
        }
        (kube, node) => kube.map(|_| node.ok_or(failure)),
    };
    if let Some(transcript) = collector.transcript {
        Recording { target: target.clone(), limits: *limits, transcript }.save();
    }
    Ok((look.with_clock(collector.clock_offset_ms), node))
}
