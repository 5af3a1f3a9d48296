//! Defines what the operator has agreed to on the command line or in the inventory.

use crate::repair::REPAIR;
use crate::words::{PLAY, shell_word};
use serde::{Deserialize, Serialize};

/// The risks and losses that the operator accepts, most of them by name.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Consent {
    /// `rr_fence_confirmed`: the hosts that the operator has confirmed to be powered off.
    pub fenced: Vec<String>,
    /// `rr_restore_from`: the host whose data the operator has chosen to keep.
    #[serde(default)]
    pub restore_from: Option<String>,
    /// `--yes`: whether prompts are skipped. An unreachable host then counts as lost only if the operator named it.
    #[serde(default)]
    pub unattended: bool,
    /// `etcd_snapshot_without_digest`: whether a copied database file may be restored without confirmation.
    #[serde(default)]
    pub without_digest: bool,
    /// `trust_declared`: whether a host in `broken_etcd` is treated as broken even if its member is healthy.
    pub trust_declared: bool,
    /// `rr_repair`: the names of the repairs that the operator has confirmed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub confirmed_repairs: Vec<String>,
    /// `rr_acknowledged`: the codes of the warnings that the operator has acknowledged.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub acknowledged: Vec<String>,
}

impl Consent {
    /// Adds the names that the operator has given to a recovery that `way` advises. Without them, that command would be
    /// refused for a reason that the operator has already answered.
    pub fn carried_into(&self, way: &str) -> String {
        let command = format!("`{PLAY} -e ");
        if !way.contains(&command) {
            return way.to_owned();
        }
        let named = |variable: &str, names: &[String]| {
            let names: Vec<String> = names.iter().map(|name| shell_word(name)).collect();
            (!names.is_empty()).then(|| format!("-e {variable}={}", names.join(",")))
        };
        let options = [
            named("rr_fence_confirmed", &self.fenced),
            named("rr_restore_from", self.restore_from.as_slice()),
            named(REPAIR, &self.confirmed_repairs),
        ];
        let is_given =
            |option: &String| option.split('=').next().is_some_and(|it| way.contains(it));
        let missing = options.into_iter().flatten().filter(|option| !is_given(option));
        let missing: String = missing.map(|option| option + " ").collect();
        way.replace(&command, &format!("`{PLAY} {missing}-e "))
    }
}
