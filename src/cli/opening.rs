//! Loads the configuration, vault passwords, inventory and playbooks of a command.

use super::options::Selection;
use super::options::secret::ask_secret;
use super::screen::Screen;
use crate::cli::configuration::Configuration;
use crate::cli::options::{OutputForm, TargetOptions};
use rrecover_base::error::{Failure, Problems};
use rrecover_base::redact::Redactor;
use rrecover_inventory::kubespray;
use rrecover_inventory::wanted::names;
use rrecover_playbook::inventory::{Inventory, Variable, Variables, extra_variables};
use rrecover_playbook::playbook::{self, Means, Playbook};
use rrecover_playbook::vault::Vault;
use rrecover_recovery::catalog::Modules;
use rrecover_recovery::{Given, Run, RunOptions, Session, SessionOptions};
use rrecover_state::repair::REPAIR;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

/// What is needed to read files: what is configured, and what opens what is encrypted.
pub(crate) struct Opening {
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
    pub(crate) fn of(options: &TargetOptions) -> Result<Self, Failure> {
        Self::with(Configuration::of_process()?, options, false)
    }

    /// The same for a command that changes nothing: mistakes in files are named and do not end it.
    pub(crate) fn for_diagnosis(options: &TargetOptions) -> Result<Self, Failure> {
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
    pub(crate) fn extra(&self, name: &str) -> Option<&Variable> {
        self.extra.get(name)
    }

    /// What playbooks are loaded with.
    pub(crate) fn means(&self) -> Means {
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

    /// Loads the playbooks and the inventory. Nothing is contacted.
    pub(crate) fn load(
        self,
        target: &TargetOptions,
        selection: &Selection,
        options: RunOptions,
        screen: Arc<Screen>,
    ) -> Result<Run, Failure> {
        let mut problems = Problems::default();
        let mut playbooks = Vec::new();
        for name in &selection.playbooks {
            playbooks.extend(problems.take(playbook::load(name, self.means())));
        }
        self.run(problems.or(playbooks)?, target, selection, options, screen)
    }

    /// Loads the inventory for playbooks that are loaded. Nothing is contacted.
    pub(crate) fn run(
        self,
        playbooks: Vec<Playbook>,
        target: &TargetOptions,
        selection: &Selection,
        options: RunOptions,
        screen: Arc<Screen>,
    ) -> Result<Run, Failure> {
        let plays = playbooks.iter().flat_map(Playbook::plays);
        let directories = plays.filter_map(|play| play.directory.clone()).collect();
        let session = self.session(target, directories)?;
        let run = Run::new(session, playbooks, selection.into(), options, screen)?;
        super::typed::leave_out(run.unread.clone());
        Ok(run)
    }

    /// Loads the inventory and asks for the passwords that the options say are asked for.
    pub(crate) fn session(
        self,
        options: &TargetOptions,
        playbook_dirs: Vec<PathBuf>,
    ) -> Result<Session, Failure> {
        let Self { mut configuration, redactor, vault, only_looks, .. } = self;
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
        let defaults = configuration.defaults(options)?;
        for secret in [&defaults.password, &defaults.run_as_password].into_iter().flatten() {
            redactor.add(secret);
        }
        let configured = configuration.connection_vars().into_iter().chain(options.ssh_args());
        let options = SessionOptions {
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
            not_read: only_looks.then_some(not_read),
            becomes_once: !options.become_each_command,
            confirmed_repairs,
            probe_timeout: options.probe_timeout.map(Duration::from_secs),
            console: Arc::new(Screen::new(OutputForm::Human, 0)),
            ask_secret,
        };
        Ok(Session::new(inventory, sources.inventory, options))
    }
}

/// Says why an inventory may have no hosts, or lack variables.
pub(crate) fn explain_gaps(inventory: &Inventory) {
    for skipped in inventory.skipped() {
        tracing::warn!("warning: the inventory has no hosts; {skipped}");
    }
    for sentence in inventory.variables_not_read() {
        tracing::warn!("warning: {sentence}");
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
