//! Reads the nodes' Leases, which show that a kubelet works long before its node's status changes.

use super::observe::SETTLING;
use futures_util::future::join_all;
use rrecover_decisions::judge::{Judge, NodeLeases};
use rrecover_probe::ApiServer;
use rrecover_ssh::Pool;
use rrecover_state::status::ClusterStatus;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// The pause between two listings.
const PAUSE: Duration = Duration::from_millis(500);

/// Lists the Leases until `holds` is true for them, or the time for the cluster to settle has passed. Returns the last
/// listing; `None` if none of the API servers that are ready in `status` has given one.
pub(super) async fn list_until(
    pool: &Pool,
    status: &ClusterStatus,
    holds: impl Fn(&NodeLeases) -> bool,
) -> Option<NodeLeases> {
    let end = Instant::now() + Duration::from_secs(SETTLING.into());
    let servers = status.hosts.iter().map(async |(name, host)| {
        let kube = host.kube().filter(|kube| kube.api.is_some())?;
        ApiServer::of_any(pool.connect(name).await.ok()?, pool.run_as(name), kube)
    });
    let (servers, mut last) = (Vec::from_iter(join_all(servers).await.into_iter().flatten()), None);
    loop {
        for server in &servers {
            let offset = status.hosts.get(server.host()).and_then(|it| it.clock_offset_ms);
            let at = jiff::Timestamp::now().as_second() + offset.unwrap_or_default() / 1000;
            if let Ok(renewed) = server.node_leases().await {
                last = Some(NodeLeases { at, renewed });
                break;
            }
        }
        if last.as_ref().is_none_or(&holds) || Instant::now() >= end {
            return last;
        }
        sleep(PAUSE).await;
    }
}

/// Waits until the nodes that worked have renewed their Leases, and describes those that have not. `earlier` is the
/// listing from right after the last change, if there is one. `list` is like [`list_until`].
pub(super) async fn silent_nodes(
    judge: &Judge,
    earlier: Option<NodeLeases>,
    list: impl AsyncFn(&dyn Fn(&NodeLeases) -> bool) -> Option<NodeLeases>,
) -> Option<String> {
    judge.expects_leases().then_some(())?;
    let listings = async {
        let earlier = match earlier {
            Some(leases) => leases,
            None => list(&|_| true).await?,
        };
        let later = list(&|it| judge.silent_nodes(&earlier, it).is_none()).await?;
        Some(judge.silent_nodes(&earlier, &later))
    };
    let unread = "the nodes could not be checked: no API server listed their Leases";
    listings.await.unwrap_or_else(|| Some(unread.to_owned()))
}
