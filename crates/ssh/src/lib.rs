//! Runs commands on hosts and streams files, with one connection per host and one channel per command.
//!
//! [`Connection`] is the interface that SSH, the local machine and the fake host for tests implement. This crate
//! does not depend on plans or clusters. Every operation has a deadline. Losing the connection after a command
//! was sent yields [`TransportError::Lost`]: the command's outcome is unknown, so it is never retried silently.

mod connection;
pub mod error;
mod failure;
pub mod fake;
pub mod files;
mod jump;
mod known_hosts;
mod local;
mod pattern;
mod pool;
pub mod redact;
mod run_as;
pub mod settings;
mod ssh;
mod ssh_config;
mod streams;
pub mod text;
mod traffic;

pub use connection::{
    BoxStream, Command, Connection, Duplex, Input, Output, RunAs, RunAsMethod, Sink,
};
pub use failure::TransportError;
pub use jump::Jump;
pub use local::LocalConnection;
pub use pool::Pool;
pub use settings::{Defaults, HostKeyPolicy, Target};
pub use ssh::private_key;
pub use traffic::bytes_transferred;

/// Quotes `text`, if necessary, so that `sh` reads it as one word.
pub fn quote(text: &str) -> String {
    let plain = |b: u8| b.is_ascii_alphanumeric() || b"_-./:=@%+,".contains(&b);
    if !text.is_empty() && text.bytes().all(plain) {
        return text.to_owned();
    }
    format!("'{}'", text.replace('\'', r"'\''"))
}

#[cfg(test)]
mod tests {
    use super::quote;

    #[test]
    fn quotes_only_what_needs_it() {
        assert_eq!(quote("a-b/c"), "a-b/c");
        assert_eq!(quote(""), "''");
        assert_eq!(quote("it's $HOME"), r"'it'\''s $HOME'");
    }
}
