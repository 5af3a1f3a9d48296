//! Registers the modules that playbooks can call: Ansible's modules and the recovery steps.

use crate::STEPS;
use rrecover_playbook::modules::{self as ansible, Module};

const COUNT: usize = ansible::REGISTRY.len() + STEPS.len();

/// Every module, Ansible's first.
pub static REGISTRY: &[&dyn Module] = &{
    let mut all = [STEPS[0]; COUNT];
    let mut at = 0;
    while at < COUNT {
        let steps = ansible::REGISTRY.len();
        all[at] = if at < steps { ansible::REGISTRY[at] } else { STEPS[at - steps] };
        at += 1;
    }
    all
};

/// Finds a module by its short name, its collection name, or an `ansible.builtin.` name that
/// Ansible redirects to another collection.
pub fn find(name: &str) -> Option<&'static dyn Module> {
    ansible::find_in(REGISTRY, name)
}

#[cfg(test)]
mod tests;
