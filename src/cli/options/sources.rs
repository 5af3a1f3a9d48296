//! Defines `-i`, `-e` and the vault options, which every command that reads an inventory shares.

use std::path::PathBuf;

/// The heading of these options in the help.
const HEADING: &str = "Inventory";

/// Where the inventory and the variables come from.
#[derive(Debug, Clone, Default, clap::Args)]
pub(crate) struct SourceArgs {
    /// Inventory file, directory or script, or a comma-separated list of hosts; may be repeated
    #[arg(short, long = "inventory", value_name = "INVENTORY", help_heading = HEADING)]
    pub inventory: Vec<String>,
    /// Extra variables: `key=value`, JSON or YAML in braces, or `@FILE`; may be repeated
    #[arg(short, long, value_name = "VARIABLES", help_heading = HEADING)]
    pub extra_vars: Vec<String>,
    /// What opens encrypted files and values.
    #[command(flatten)]
    pub vault: VaultArgs,
}

/// What the command line says about vault passwords.
#[derive(Debug, Clone, Default, clap::Args)]
#[group(id = "vault")]
pub(crate) struct VaultArgs {
    /// Vault password for an ID: `ID@FILE`, `ID@prompt` or `FILE`; may be repeated
    #[arg(long, value_name = "ID@SOURCE", help_heading = HEADING)]
    pub vault_id: Vec<String>,
    /// File with a vault password, or an executable that prints it; may be repeated
    #[arg(long, alias = "vault-pass-file", value_name = "FILE", help_heading = HEADING)]
    pub vault_password_file: Vec<PathBuf>,
    /// Ask for the vault password
    #[arg(long, alias = "ask-vault-password", help_heading = HEADING)]
    pub ask_vault_pass: bool,
}
