//! Removes the settings that would make etcd form a separate cluster when it starts on this host.

use crate::etcd_config::{Kept, write};
use crate::host_script::{HostScript, path_or};
use crate::{Args, Context, ModuleError};
use rrecover_clients::data_dir::decided;
use rrecover_probe::CANDIDATES;
use rrecover_state::distribution::kubespray::defaults;
use rrecover_state::layout::File;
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
    on_host: &HostScript,
) -> Result<Vec<String>, ModuleError> {
    let found = find(context, args, on_host).await?;
    if !context.check && !found.is_empty() {
        for source in found.iter().filter(|source| source.is_file()) {
            let file = File::new(source.text.as_bytes(), None);
            write(context, args, &source.name, &file, Kept::ByName).await?;
        }
        let reload = "systemctl unset-environment ETCD_FORCE_NEW_CLUSTER ETCD_INITIAL_CLUSTER_STATE && \
                      systemctl daemon-reload";
        context.sh(reload).await?;
        if let Some(left) = find(context, args, on_host).await?.first() {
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
async fn find(
    context: &Context,
    args: &Args,
    on_host: &HostScript,
) -> Result<Vec<Source>, ModuleError> {
    let data_dir = path_or(context, args, "data_dir", "etcd_data_dir", defaults::ETCD_DATA_DIR)?;
    let output = on_host
        .clone()
        .set("data_dir", &data_dir)
        .then(&rrecover_probe::server_layout())
        .then(CANDIDATES)
        .then(include_str!("unsafe_settings.sh"))
        .run(context, "searching etcd's configuration", "grep")
        .await?;
    let text = String::from_utf8(output.stdout).map_err(|_| {
        ModuleError::Failed(format!("a file that may set `{FORCE}` is not UTF-8: check it by hand"))
    })?;
    let joins = text.starts_with("empty") && decided(context, JOINS)? == true;
    let safe = |source: Source| {
        let forced = without_force(&source.text);
        let new = without_new(forced.as_ref().unwrap_or(&source.text)).filter(|_| joins);
        Some(Source { text: new.or(forced)?, ..source })
    };
    Ok(Source::all(text.split('\n')).into_iter().filter_map(safe).collect())
}
