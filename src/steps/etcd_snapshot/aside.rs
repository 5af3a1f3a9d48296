//! A snapshot of a data directory that a run has set aside.

use super::super::host_script::HostScript;
use super::{COMMIT, SCRATCH, SERVICE, TAKE, place};
use crate::cluster::layout::Layout;
use crate::cluster::paths::EtcdPaths;

/// How many seconds etcd may run on the copy, as in the playbooks.
const SECONDS: &str = "1800";

/// A script that prints a snapshot of the directory `aside` if its revision is above `known`, and nothing otherwise.
///
/// etcd is started on a copy, so the directory stays as it is and nothing is left on the host. The line `complete` on
/// standard error says that all of the write-ahead log was read.
pub(crate) fn snapshot_of_aside(
    (layout, paths): (&Layout, &EtcdPaths),
    host: &str,
    aside: &str,
    run: &str,
    known: i64,
) -> String {
    let script = HostScript::default()
        .then(&layout.script(paths, host))
        .set("data_dir", &layout.data_dir)
        .set("run", run)
        .then(&place::script())
        .then(SERVICE)
        .then(COMMIT)
        .set("seconds", SECONDS)
        .then(SCRATCH)
        .set("data_dir", aside)
        .set("known", &known.to_string())
        .then(&format!("take() (\n{TAKE})"))
        .then(include_str!("aside.sh"));
    script.text().to_owned()
}
