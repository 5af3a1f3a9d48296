//! Defines the options that several subcommands share.

pub(super) mod secret;
pub(super) mod sources;

use clap::{Args, ValueEnum};
use rrecover_base::error::{Failure, Problem};
use rrecover_base::redact::Secret;
use secret::{ask_secret, once};
use sources::SourceArgs;
use std::path::PathBuf;

/// The heading of the connection options in the help.
const CONNECTION: &str = "Connection";

/// Which hosts, and how they are reached.
#[derive(Debug, Clone, Args)]
#[expect(clippy::struct_excessive_bools, reason = "each is a switch of the command line")]
pub(crate) struct TargetOptions {
    /// Inventory and variables.
    #[command(flatten)]
    pub sources: SourceArgs,
    /// Log in as this user.
    #[arg(short, long, help_heading = CONNECTION)]
    pub user: Option<String>,
    /// Private key file to log in with.
    #[arg(long, alias = "key-file", value_name = "FILE", help_heading = CONNECTION)]
    pub private_key: Option<PathBuf>,
    /// Ask for the login password.
    #[arg(short = 'k', long, help_heading = CONNECTION)]
    pub ask_pass: bool,
    /// Connect through these jump hosts: `[user@]host[:port]`, separated by commas.
    #[arg(short = 'J', long, value_name = "HOSTS", help_heading = CONNECTION)]
    pub jump: Option<String>,
    /// Options for SSH, such as `-o ProxyJump=gate`, for hosts without `ansible_ssh_common_args`.
    #[arg(long, value_name = "OPTIONS", allow_hyphen_values = true, help_heading = CONNECTION)]
    pub ssh_common_args: Option<String>,
    /// The same for `ansible_ssh_extra_args`.
    #[arg(long, value_name = "OPTIONS", allow_hyphen_values = true, help_heading = CONNECTION)]
    pub ssh_extra_args: Option<String>,
    /// Run commands as root, or as `--become-user`. Recoveries always do.
    #[arg(short, long, help_heading = CONNECTION)]
    pub r#become: bool,
    /// Run commands as this user instead of root.
    #[arg(long, value_name = "USER", help_heading = CONNECTION)]
    pub become_user: Option<String>,
    /// How to switch to root, or to `--become-user`.
    #[arg(long, value_name = "METHOD", value_enum, help_heading = CONNECTION)]
    pub become_method: Option<BecomeMethod>,
    /// Ask for the sudo, su or doas password.
    #[arg(short = 'K', long, help_heading = CONNECTION)]
    pub ask_become_pass: bool,
    /// Read the sudo, su or doas password from the first line of this file.
    #[arg(long, value_name = "FILE", conflicts_with = "ask_become_pass", help_heading = CONNECTION)]
    pub become_password_file: Option<PathBuf>,
    /// Call sudo, su or doas for each command, so that the host logs each. Your own playbooks and `exec` always do.
    #[arg(long, env = "RRECOVER_BECOME_EACH_COMMAND", value_parser = clap::builder::BoolishValueParser::new(), help_heading = CONNECTION)]
    pub become_each_command: bool,
    /// Which host keys to accept [default: `StrictHostKeyChecking` of `ssh_config`, or strict].
    #[arg(long, value_name = "POLICY", value_enum, help_heading = CONNECTION)]
    pub host_keys: Option<HostKeys>,
    /// Seconds to wait for a connection [default: `ConnectTimeout` of `ssh_config`, or 10; 7 for `diagnose` and recoveries].
    #[arg(short = 'T', long = "timeout", value_name = "SECONDS", help_heading = CONNECTION)]
    pub connect_timeout: Option<u64>,
    /// Seconds to wait for the probe of a slow host [default: 120, but only while the probe makes progress].
    #[arg(long, value_name = "SECONDS", value_parser = clap::value_parser!(u64).range(1..=86_400), help_heading = CONNECTION)]
    pub probe_timeout: Option<u64>,
    /// How many hosts to work on at the same time [default: 50].
    #[arg(short, long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..), help_heading = CONNECTION)]
    pub forks: Option<u16>,
}

impl TargetOptions {
    /// The connection variables that `--ssh-common-args` and `--ssh-extra-args` stand for.
    pub(crate) fn ssh_args(&self) -> impl Iterator<Item = (String, serde_json::Value)> {
        let given =
            [("common", &self.ssh_common_args), ("extra", &self.ssh_extra_args)].into_iter();
        given.filter_map(|(kind, args)| {
            Some((format!("ansible_ssh_{kind}_args"), args.as_deref()?.into()))
        })
    }
}

/// What of the playbooks is run, and where.
#[derive(Debug, Clone, Args)]
pub(crate) struct Selection {
    /// Built-in playbooks (see `rrecover playbooks`) or paths to your own. After the name of a built-in one,
    /// `--help` shows its purpose, variables and examples.
    #[arg(required = true, value_name = "PLAYBOOK")]
    pub playbooks: Vec<String>,
    /// Change only these hosts. All others are still checked and counted.
    #[arg(short, long, value_name = "PATTERN")]
    pub limit: Option<String>,
    /// Run only tasks with these tags.
    #[arg(short, long, value_delimiter = ',')]
    pub tags: Vec<String>,
    /// Skip tasks with these tags.
    #[arg(long, value_delimiter = ',')]
    pub skip_tags: Vec<String>,
    /// Start at the task with this name.
    #[arg(long, value_name = "NAME")]
    pub start_at_task: Option<String>,
}

impl Selection {
    /// All of one playbook.
    pub(crate) fn of(playbook: String) -> Self {
        Self {
            playbooks: vec![playbook],
            limit: None,
            tags: Vec::new(),
            skip_tags: Vec::new(),
            start_at_task: None,
        }
    }
}

impl From<&Selection> for rrecover_recovery::Selection {
    fn from(typed: &Selection) -> Self {
        let Selection { playbooks, limit, tags, skip_tags, start_at_task } = typed.clone();
        Self { playbooks, limit, tags, skip_tags, start_at_task }
    }
}

/// How to switch to another user.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum BecomeMethod {
    /// `sudo`.
    Sudo,
    /// `su`.
    Su,
    /// `doas`.
    Doas,
}

/// What to do with host keys.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum HostKeys {
    /// Only keys that are in `known_hosts`.
    Strict,
    /// Also keys of new hosts, which are added to `known_hosts`; changed keys are refused.
    AcceptNew,
}

/// The form of the output.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum OutputForm {
    /// Human-readable text.
    Human,
    /// One JSON object per line.
    Json,
}

/// Asks on the terminal without showing what is typed.
pub(crate) fn ask(prompt: &str) -> Result<Secret, Failure> {
    once(prompt, ask_secret).map_err(|error| {
        Problem::new(format!("cannot ask for a password: {error}"))
            .hint("use `--become-password-file FILE`, or run on a terminal")
            .into()
    })
}
