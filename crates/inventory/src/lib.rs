//! Reads the desired cluster from an inventory that `rrecover_playbook` has loaded, and marks hosts in it as broken.

pub mod distribution;
mod edit;
pub mod kubespray;
pub mod wanted;

pub use edit::Edit;
