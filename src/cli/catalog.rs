//! Re-exports the catalog of modules and playbooks that a playbook can name.

pub use crate::playbook::Modules;
