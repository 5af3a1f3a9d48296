//! Defines what all other crates share: errors and exit codes, secrets, text and its syntaxes, and units.

pub mod error;
pub mod etcd_data;
pub mod redact;
mod shell;
mod space;
pub mod text;
pub mod units;
pub mod yaml;

pub use shell::quote;
pub use space::is_out_of_space;
