//! Caches the hosts of a finished cluster, so that the same lab can start again without Kubespray.

use super::{DEADLINE, copy};
use crate::container::{container, unpack};
use crate::process::Process;
use crate::state::{Host, Role};
use crate::{Lab, LabError, cache};
use futures_util::future::try_join_all;
use std::path::{Path, PathBuf};

const SAVE: &str = include_str!("../scripts/kubespray/save-host.sh");
/// The keys that Kubespray generates beside the inventory.
const CREDENTIALS: &str = "credentials";

/// Restores the snapshot of `recipe`, or runs `build` and takes it. Either way, the nodes are then rebooted.
pub(super) async fn restore_or(
    lab: &Lab,
    recipe: &[&str],
    build: impl Future<Output = Result<(), LabError>>,
) -> Result<(), LabError> {
    let nodes = || lab.hosts().iter().filter(|host| host.role.is_node());
    let inventory = lab.direct_inventory_path();
    let mut is_built = false;
    let name = format!("kubespray-cluster-{}", cache::key(recipe));
    let snapshot = cache::filled(&name, async |out| {
        build.await?;
        is_built = true;
        try_join_all(nodes().map(|host| save(lab, host, out))).await?;
        copy(&inventory.join(CREDENTIALS), out).await
    })
    .await?;
    copy(&snapshot.join(CREDENTIALS), &inventory).await?;
    try_join_all(nodes().map(async |host| {
        if !is_built {
            unpack(lab.name(), host, &archive(&snapshot, host)).await?;
        }
        lab.kill(&host.name).await?;
        lab.start(&host.name).await
    }))
    .await?;
    let control_planes: Vec<_> = nodes().filter(|host| host.role == Role::ControlPlane).collect();
    lab.wait_api_servers(&control_planes).await
}

async fn save(lab: &Lab, host: &Host, snapshot: &Path) -> Result<(), LabError> {
    let save = Process::new("sh").args(["-c", r#"docker exec "$0" sh -c "$1" >"$2""#]);
    let save = save.args([&container(lab.name(), &host.name), SAVE]).arg(archive(snapshot, host));
    save.deadline(DEADLINE).output().await.map(drop)
}

fn archive(snapshot: &Path, host: &Host) -> PathBuf {
    snapshot.join(format!("{}.tar", host.name))
}
