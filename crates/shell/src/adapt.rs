//! Assembles the distributions' scripts into functions that the shared scripts call.

use crate::registry::Scripts;
use rrecover_state::distribution::Distribution;

/// Defines the function `prepare_server`, which gives a host what its server needs to start, or calls `refuse`.
pub fn server() -> String {
    function("prepare_server", |it| it.prepare)
}

/// Defines the function `adapt_backup`, for the scripts that archive a host's files and binaries.
pub fn backup() -> String {
    function("adapt_backup", |it| it.backup)
}

/// A function that runs one script of each distribution that has it.
fn function(name: &str, script: fn(&Scripts) -> Option<&'static str>) -> String {
    let scripts = Distribution::OTHERS.iter().filter_map(|one| script(&Scripts::of(*one)));
    format!("{name}() {{\n{}:\n}}\n", scripts.collect::<String>())
}
