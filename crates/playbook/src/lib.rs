//! Runs Ansible playbooks, with inventories, vaults and templates, over SSH on hosts that need only `sh`.
//!
//! ```text
//! exec -> plan, modules, template, event, journal      plan -> inventory, playbook, template, modules
//! modules -> template                                  journal -> event, plan
//! playbook, inventory, template -> vault               inventory, vault -> program
//! ```
//!
//! The caller supplies all extensions to Ansible: modules and built-in playbooks in a [`playbook::Catalog`], the
//! recovery decision (the variable `cluster`) in a [`plan::PlanInput`], and inventory edits as [`inventory::ToSteps`].
#![cfg_attr(
    all(test, not(feature = "test-hosts")),
    allow(dead_code, unused_imports, reason = "some helpers serve only the tests on hosts")
)]

pub mod event;
pub mod exec;
pub mod inventory;
pub mod journal;
pub mod modules;
mod percent;
pub mod plan;
pub mod playbook;
pub mod program;
pub mod template;
pub mod vault;
mod wildcard;
mod words;
