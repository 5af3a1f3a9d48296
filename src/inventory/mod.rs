//! Extends Ansible's inventory with the edits that mark hosts as broken.

mod edit;

pub use edit::Edit;
pub use rrecover_playbook::inventory::*;
