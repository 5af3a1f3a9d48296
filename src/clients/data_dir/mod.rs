//! etcd's data directory and what a run puts beside it, for the steps that save and restore it.

use super::SYNC_DISKS;
use crate::cluster::status::beside_data;
use crate::modules::Context;

/// The scripts' variables, and the words in the names that they hold.
const NAMES: [(&str, &str); 5] = [
    ("aside", "rrecover"),
    ("new", "new"),
    ("trial", "trial"),
    ("scratch", "scratch"),
    ("undone", "undone"),
];

/// `place.sh` behind the function that sets its names.
pub(crate) fn script() -> String {
    let names = |mount_point| {
        let line = |(variable, word)| {
            format!("{variable}=\"{}\"\n", beside_data("$data_dir", mount_point, word, "$run"))
        };
        NAMES.map(line).concat()
    };
    format!(
        "set_names() {{\nif [ \"$mounted\" = yes ]; then\n{}else\n{}fi\n}}\n{SYNC_DISKS}{}",
        names(true),
        names(false),
        include_str!("place.sh")
    )
}

/// Whether an interrupted run has put the restore in place here that this run completes.
pub(crate) fn is_in_place(context: &Context) -> bool {
    let in_place = "inventory_hostname in cluster.etcd.restore.in_place";
    context.templates.condition(in_place).unwrap_or(false)
}
