//! Removes the settings that would make etcd form a separate cluster when it starts on this host.

use crate::etcd_config::{Kept, write};
use crate::host_script::path_or;
use crate::{Args, Context, ModuleError};
use rrecover_clients::data_dir::decided;
use rrecover_clients::etcdctl;
use rrecover_probe::MOST_FILE_BYTES;
use rrecover_probe::collector::Answers;
use rrecover_probe::member::unsafe_candidates;
use rrecover_state::distribution::kubespray::defaults;
use rrecover_state::layout::{File, Layout};
use rrecover_state::paths::Deployment;
use rrecover_state::unsafe_settings::{FORCE, Source, without_force, without_new};

/// A template condition: true if a member without data must join an existing cluster. Bootstrapping a new cluster is
/// only allowed in a rebuild from a backup, or in a playbook that does not set `cluster.etcd.action`.
const JOINS: &str = "cluster.etcd.action | default('rebuild') != 'rebuild'";

/// Removes unsafe settings, and returns where they were set. The old files are saved in the run's directory.
///
/// # Errors
/// Refuses if `force-new-cluster` is set where it cannot be removed.
pub(super) async fn remove(
    context: &Context,
    args: &Args,
    layout: &Layout,
) -> Result<Vec<String>, ModuleError> {
    let found = find(context, args, layout).await?;
    if !context.check && !found.is_empty() {
        // A file near the limit may have been fetched only in part. Its setting stays, and is refused below.
        let is_whole =
            |source: &&Source| source.is_file() && source.text.len() < MOST_FILE_BYTES / 2;
        for source in found.iter().filter(is_whole) {
            let file = File { text: source.text.clone(), permissions: None };
            write(context, args, &source.name, &file, Kept::ByName).await?;
        }
        let reload = "systemctl unset-environment ETCD_FORCE_NEW_CLUSTER ETCD_INITIAL_CLUSTER_STATE && \
                      systemctl daemon-reload";
        context.sh(reload).await?;
        if let Some(left) = find(context, args, layout).await?.first() {
            return Err(ModuleError::Refused {
                reason: format!(
                    "etcd was not started (I-31): {} still sets `{FORCE}` or `initial-cluster-state=new`, which \
                     would split the cluster",
                    left.name
                ),
                hint: "remove that setting by hand (for a container, recreate the container), then run the same command \
                       again"
                    .to_owned(),
            });
        }
    }
    Ok(found.into_iter().map(|source| source.name).collect())
}

/// Finds the files and other sources that have an unsafe setting, and returns their text without that setting.
async fn find(context: &Context, args: &Args, layout: &Layout) -> Result<Vec<Source>, ModuleError> {
    let data_dir = path_or(context, args, "data_dir", "etcd_data_dir", defaults::ETCD_DATA_DIR)?;
    let etcd = &layout.installation;
    let data_dir =
        Some(etcd.setting("ETCD_DATA_DIR")).filter(|it| !it.is_empty()).unwrap_or(data_dir);
    let reader = |host: &Answers| {
        let has_data = host.passes("-s", &format!("{data_dir}/member/snap/db"));
        Ok((unsafe_candidates(host, layout)?, has_data?))
    };
    let (sources, has_data) = etcdctl::read(context, args, "unsafe settings", reader).await?;
    let joins = etcd.is(Deployment::Host) && !has_data && decided(context, JOINS)? == true;
    let safe = |source: Source| {
        let forced = without_force(&source.text);
        let new = without_new(forced.as_ref().unwrap_or(&source.text)).filter(|_| joins);
        Some(Source { text: new.or(forced)?, ..source })
    };
    Ok(sources.into_iter().filter_map(safe).collect())
}
