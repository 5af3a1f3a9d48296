//! Embeds the probe scripts that steps and backups run too.

/// Defines the shell function `request`, which asks the host's API server with curl.
pub const REQUEST: &str = include_str!("request.sh");

/// Defines the shell function `print_unsafe_candidates`. It must follow the script that `rrecover_shell::for_etcd` returns.
pub const CANDIDATES: &str = include_str!("candidates.sh");
