//! Loads the configuration, vault passwords and inventory for a command.

use super::screen::Screen;
pub use crate::Session;
use crate::catalog::Modules;
use crate::{Given, Patience};
use rrecover_base::error::Failure;
use rrecover_base::redact::Redactor;
use rrecover_inventory::wanted::names;
use rrecover_inventory::{distribution, kubespray};
use rrecover_model::decision::REPAIR;
use rrecover_options::configuration::Configuration;
use rrecover_options::shared::{OutputForm, TargetOptions};
use rrecover_playbook::inventory::{Inventory, Variable, Variables, extra_variables};
use rrecover_playbook::plan::HostScopes;
use rrecover_playbook::playbook::Means;
use rrecover_playbook::vault::Vault;
use std::panic::AssertUnwindSafe;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

/// What is needed to read files: what is configured, and what opens what is encrypted.
pub struct Opening {
    configuration: Configuration,
    redactor: Redactor,
    vault: Vault,
    /// The variables of `-e`.
    extra: Variables,
    /// Whether errors in files are reported without stopping the command, as in `diagnose`.
    only_looks: bool,
}

impl Opening {
    /// Asks for the vault passwords that the options say are asked for.
    pub fn of(options: &TargetOptions) -> Result<Self, Failure> {
        Self::with(Configuration::of_process()?, options, false)
    }

    /// The same for a command that changes nothing: mistakes in files are named and do not end it.
    pub fn for_diagnosis(options: &TargetOptions) -> Result<Self, Failure> {
        Self::with(Configuration::what_can_be_read(), options, true)
    }

    fn with(
        configuration: Configuration,
        options: &TargetOptions,
        only_looks: bool,
    ) -> Result<Self, Failure> {
        let redactor = super::screen::redactor();
        let vault = configuration.vault(&options.sources.vault, &redactor)?;
        let extra = extra_variables(&options.sources.extra_vars, vault.clone())?;
        Ok(Self { configuration, redactor, vault, extra, only_looks })
    }

    /// A variable of `-e`, in any of its forms: `NAME=VALUE`, JSON or a file.
    pub fn extra(&self, name: &str) -> Option<&Variable> {
        self.extra.get(name)
    }

    /// What playbooks are loaded with.
    pub fn means(&self) -> Means {
        let text = |(name, variable): (&String, &Variable)| {
            Some((name.clone(), variable.value.as_str()?.to_owned()))
        };
        Means {
            catalog: &Modules,
            roles_path: self.configuration.roles_path(),
            vault: self.vault.clone(),
            named: self.extra.iter().filter_map(text).collect(),
        }
    }
}

/// Says why an inventory may have no hosts, or lack variables.
pub fn explain_gaps(inventory: &Inventory) {
    for skipped in inventory.skipped() {
        tracing::warn!("warning: the inventory has no hosts; {skipped}");
    }
    for sentence in inventory.variables_not_read() {
        tracing::warn!("warning: {sentence}");
    }
}

impl Session {
    /// Loads the inventory and asks for the passwords that the options say are asked for.
    pub fn load(
        opening: Opening,
        options: &TargetOptions,
        playbook_dirs: Vec<PathBuf>,
    ) -> Result<Self, Failure> {
        let Opening { mut configuration, redactor, vault, only_looks, .. } = opening;
        let confirmed_repairs = confirmed_repairs(&options.sources.extra_vars, &vault);
        let sources = options.sources.sources(playbook_dirs, &configuration, vault)?;
        let mut not_read = configuration.refused();
        let inventory = match kubespray::load(&sources) {
            Err(_) if only_looks => {
                let (inventory, problems) = Inventory::load_what_can_be_read(&sources);
                if inventory.hosts().next().is_none() {
                    problems.clone().or(())?;
                }
                not_read.0.extend(problems.0);
                inventory
            }
            loaded => loaded?,
        };
        explain_gaps(&inventory);
        let inventory = distribution::understood(inventory);
        let defaults = configuration.defaults(options)?;
        for secret in [&defaults.password, &defaults.run_as_password].into_iter().flatten() {
            redactor.add(secret);
        }
        // The commands that need the backup configuration say why it cannot be read.
        let backups = rrecover_backup::Settings::of(&sources.inventory).unwrap_or_default();
        let run_id = rrecover_playbook::journal::new_id();
        let inventory = Arc::new(inventory);
        let configured = configuration.connection_vars().into_iter().chain(options.ssh_args());
        Ok(Self {
            scopes: HostScopes::new(&inventory, &run_id),
            inventory,
            sources: sources.inventory,
            run_id,
            redactor,
            forks: configuration.forks(options)?,
            roles_path: configuration.roles_path(),
            configured: configured.collect(),
            given: Given {
                user: options.user.clone(),
                private_key: options.private_key.clone(),
                jump: options.jump.is_some(),
            },
            defaults,
            routes: OnceLock::new(),
            not_read: only_looks.then(|| Mutex::new(not_read)),
            ask_secret: super::screen::ask_secret,
            snapshot_origin: None,
            kept_database: None,
            becomes_once: !options.become_each_command,
            cluster: backups.name(),
            backups,
            survey: AssertUnwindSafe::default(),
            repair_source: AssertUnwindSafe(None),
            past: Mutex::default(),
            examined: Mutex::default(),
            confirmed_repairs,
            patience: Patience::new(options.probe_timeout.map(Duration::from_secs), |text| {
                Screen::new(OutputForm::Human, 0).talk(text);
            }),
            second: Duration::from_secs(1),
        })
    }
}

/// Returns the names of `rr_repair` in each `-e` that is not a file: a pipe can be read only once.
fn confirmed_repairs(options: &[String], vault: &Vault) -> Vec<String> {
    let inline = options.chunks(1).filter(|option| !option[0].starts_with('@'));
    let each = inline.filter_map(|option| extra_variables(option, vault.clone()).ok());
    each.flat_map(|variables| names(variables.get(REPAIR).map(|it| &it.value))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn confirmed_repairs_add_up() {
        let options = ["rr_repair=a,b", "other=1", r#"{"rr_repair": ["c"]}"#].map(str::to_owned);
        assert_eq!(confirmed_repairs(&options, &Vault::default()), ["a", "b", "c"]);
    }
}
