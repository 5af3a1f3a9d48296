//! Holds the resources that the playbook loader needs in addition to the playbook's files.

use super::catalog::Catalog;
use crate::vault::Vault;
use std::collections::BTreeMap;
use std::path::PathBuf;

/// What a playbook is loaded with.
#[derive(Clone)]
pub struct Means {
    /// The modules that there are.
    pub catalog: &'static dyn Catalog,
    /// Where roles are looked for, beside the playbook's own `roles`.
    pub roles_path: Vec<PathBuf>,
    /// What opens encrypted files.
    pub vault: Vault,
    /// Extra variables that are texts: they can name a file that is imported in place of another.
    pub named: BTreeMap<String, String>,
}

impl<C: Catalog> From<&'static C> for Means {
    fn from(catalog: &'static C) -> Self {
        Self { catalog, roles_path: Vec::new(), vault: Vault::default(), named: BTreeMap::new() }
    }
}
