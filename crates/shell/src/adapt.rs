//! Assembles the distributions' scripts into functions that the shared scripts call.

use crate::registry::Scripts;
use rrecover_base::quote;
use rrecover_state::distribution::{Conventions, Deployment, Distribution};

/// Defines `$distributions` and the function `adapt_etcd`, for the script that finds etcd on a host.
pub(crate) fn etcd() -> String {
    // A line `NAME MARK ENVIRONMENT-FILE UNIT DEPLOYMENT` for each; the last two only where a server runs etcd.
    let line = |one: &Conventions| {
        let server = one.server.as_ref().map(|server| server.unit);
        let deployment = one.deployment.filter(|_| server.is_some()).map(Deployment::name);
        let words = [Some(one.name), one.mark, one.env_file, server, deployment];
        words.into_iter().flatten().collect::<Vec<_>>().join(" ")
    };
    let lines = Distribution::OTHERS.map(|one| line(one.conventions())).join("\n");
    format!("distributions={}\n{}", quote(&lines), function("adapt_etcd", |it| it.etcd))
}

/// Defines the function `adapt_kubernetes`, for the scripts that find Kubernetes on a host. It reads `$config`, the
/// directory of Kubernetes' configuration.
pub fn kubernetes() -> String {
    function("adapt_kubernetes", |it| it.kubernetes)
}

/// Defines the function `adapt_server`, for the script that locates a server's files.
pub fn server() -> String {
    function("adapt_server", |it| it.server)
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
