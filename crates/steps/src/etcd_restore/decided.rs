//! Checks that this host's data is not newer than the recovery plan assumed. The limit is read from the variable
//! `cluster`, not from the task's arguments, so the check also applies to playbooks that older releases exported.

use crate::{Args, Context, ModuleError};
use rrecover_clients::data_dir::decided;
use rrecover_probe::progress_of;

/// Refuses to move the data if its revision is higher than the plan assumed, which means that etcd regained quorum.
pub(super) async fn must_not_be_newer(context: &Context, args: &Args) -> Result<(), ModuleError> {
    let limit =
        decided(context, "cluster.etcd.revision_limits[inventory_hostname] | default(none)")?;
    let Some(limit) = limit.as_i64() else { return Ok(()) };
    let data_dir = args.required_text("data_dir")?;
    let database = format!("{data_dir}/member/snap/db");
    match progress_of(&*context.connection, context.run_as.clone(), &database).await {
        Some(progress) if progress.revision > limit => Err(ModuleError::Refused {
            reason: format!(
                "the data in `{data_dir}` is at revision {}, but the plan was made for revision {limit} (I-30); the data was \
                 not moved, and etcd is stopped on this host",
                progress.revision
            ),
            hint: "run the same command again to see a new plan".to_owned(),
        }),
        _ => Ok(()),
    }
}
