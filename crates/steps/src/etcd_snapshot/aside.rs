//! Takes a snapshot of a data directory that a run has moved aside.

use super::{LISTENER, SAVE, SCRATCH, SERVICE, TAKE, commit_script};
use crate::host_script::HostScript;
use rrecover_clients::data_dir;
use rrecover_ssh::Output;
use rrecover_state::layout::Layout;
use rrecover_state::paths::EtcdPaths;

/// The time limit in seconds for the temporary etcd that reads the copied data. The playbooks use the same limit.
const SECONDS: &str = "1800";

/// Returns a script that prints a snapshot of the directory `aside`, but only if its revision is above `known`.
///
/// etcd is started on a copy, so the directory is unchanged and nothing is left on the host. The script prints
/// `complete` on standard error if the whole write-ahead log was read.
///
/// `as_root` runs a script on the host. It is used to read the write-ahead log, and its errors are returned.
pub async fn snapshot_of_aside<E, F: Future<Output = Result<Output, E>>>(
    (layout, paths): (&Layout, &EtcdPaths),
    host: &str,
    aside: &str,
    run: &str,
    known: i64,
    as_root: impl Fn(String) -> F,
) -> Result<String, E> {
    let script = HostScript::default()
        .then(&rrecover_shell::for_etcd(layout, paths, host))
        .then(LISTENER)
        .set("data_dir", &layout.data_dir)
        .set("run", run)
        .then(&data_dir::script())
        .then(SERVICE)
        .set("seconds", SECONDS)
        .then(SCRATCH)
        .set("data_dir", aside);
    let log = as_root(format!("{}log_directory", script.text())).await?.stdout_text();
    let script = script
        .then(&commit_script(log.trim_end(), as_root).await?)
        .set("known", &known.to_string())
        .then(&format!("take() (\n{TAKE}{SAVE})"))
        .then(include_str!("aside.sh"));
    Ok(script.text().to_owned())
}
