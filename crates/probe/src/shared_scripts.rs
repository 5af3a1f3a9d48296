//! Embeds the probe scripts that steps and backups run too.

/// A shell script that lists a Kubernetes node's files and services. The script's header documents inputs and output.
pub const NODE_PARTS: &str =
    concat!(include_str!("../../shell/src/preamble.sh"), include_str!("node_parts.sh"));
/// A shell script that lists a node's extra files that belong to no package. It must run after [`SYSCTLS`].
pub const NODE_EXTRAS: &str = include_str!("node_extras.sh");
/// Defines the shell functions that find the services of the API endpoint.
pub const ENDPOINT: &str = include_str!("endpoint.sh");
/// Defines those, and the shell function `endpoint_parts`, which lists these services as [`NODE_PARTS`] does a node.
pub const ENDPOINT_PARTS: &str =
    concat!(include_str!("endpoint.sh"), include_str!("endpoint_parts.sh"));
/// Defines the shell function `with_origins`, which adds packages and libraries to the output of [`NODE_PARTS`].
pub const NODE_ORIGINS: &str = include_str!("node_origins.sh");
/// The directory in a backup's archive of binaries with the output of [`NODE_ORIGINS`] as `list`. Below `optional`, it
/// has the libraries and tools that only a host that lacks them gets.
pub const SAVED_PARTS: &str = "var/lib/rrecover/parts";
/// Defines the shell function `configured_sysctls`, which prints the sysctls that the host applies at boot.
pub const SYSCTLS: &str = include_str!("sysctls.sh");

/// Defines the shell function `request`, which asks the host's API server with curl.
pub const REQUEST: &str = include_str!("request.sh");

/// Defines the shell function `print_unsafe_candidates`. It must follow the script that `rrecover_shell::for_etcd` returns.
pub const CANDIDATES: &str = include_str!("candidates.sh");
