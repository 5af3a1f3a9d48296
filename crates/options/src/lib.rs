//! Reads what the operator has typed and configured: the options that commands share, `ansible.cfg` and passwords.

pub mod configuration;
pub mod secret;
pub mod shared;
pub mod sources;
pub mod typed;
