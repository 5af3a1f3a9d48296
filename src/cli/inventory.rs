//! `rrecover inventory`: shows the inventory as rrecover reads it, or edits it.

use super::discover::DiscoverArgs;
use super::inventory_change::Change;
use crate::cli::configuration::Configuration;
use crate::cli::opening::explain_gaps;
use rrecover_base::error::{Failure, Problem};
use rrecover_base::redact::Redactor;
use rrecover_playbook::inventory::{Inventory, to_json, to_yaml};
use std::path::PathBuf;

pub(crate) use crate::cli::options::sources::SourceArgs;

/// Show, change or discover the inventory
#[derive(Debug, Clone, clap::Args)]
#[expect(clippy::struct_excessive_bools, reason = "each is a switch of the command line")]
#[command(args_conflicts_with_subcommands = true, subcommand_negates_reqs = true)]
#[group(id = "inventory-action")]
pub(crate) struct Args {
    /// Inventory and variables.
    #[command(flatten)]
    pub sources: SourceArgs,
    /// All groups, hosts and variables
    #[arg(long, conflicts_with_all = ["host", "graph"], required_unless_present_any = ["host", "graph"])]
    pub list: bool,
    /// The variables of one host
    #[arg(long, value_name = "HOST", conflicts_with = "graph")]
    pub host: Option<String>,
    /// The groups and their hosts as a tree
    #[arg(long)]
    pub graph: bool,
    /// Include variables in the tree
    #[arg(long, conflicts_with_all = ["list", "host"])]
    pub vars: bool,
    /// Print YAML instead of JSON
    #[arg(short, long, conflicts_with = "graph")]
    pub yaml: bool,
    /// Show only these hosts
    #[arg(short, long, value_name = "PATTERN", conflicts_with_all = ["host", "graph"])]
    pub limit: Option<String>,
    /// Also read group_vars and host_vars from this directory, as for a playbook in it
    #[arg(long, value_name = "DIRECTORY", default_value = ".")]
    pub playbook_dir: PathBuf,
    /// Show only this group and its child groups
    #[arg(value_name = "GROUP", conflicts_with_all = ["list", "host"])]
    pub group: Option<String>,
    #[command(subcommand)]
    command: Option<Command>,
}

#[derive(Debug, Clone, clap::Subcommand)]
enum Command {
    /// Write the inventory of a cluster that has none, from one of its hosts; works while the API is down
    Discover(Box<DiscoverArgs>),
    #[command(flatten)]
    Change(Box<Change>),
}

impl Args {
    /// Returns the arguments of `discover`, the only subcommand that contacts a host. [`run`] does not run it.
    pub(super) fn discover(&self) -> Option<&DiscoverArgs> {
        if let Some(Command::Discover(args)) = &self.command { Some(args) } else { None }
    }
}

/// Gives what goes to stdout.
pub(crate) fn run(args: &Args) -> Result<String, Failure> {
    if let Some(Command::Change(wanted)) = &args.command {
        return wanted.run();
    }
    let configuration = Configuration::of_process()?;
    let directories = vec![args.playbook_dir.clone()];
    let vault = configuration.vault(&args.sources.vault, &Redactor::default())?;
    let sources = args.sources.sources(directories, &configuration, vault)?;
    let inventory = Inventory::load(&sources)?;
    explain_gaps(&inventory);
    if args.graph {
        if args.vars {
            inventory.unread_of(inventory.hosts()).or(())?;
        }
        return Ok(inventory.graph(args.group.as_deref().unwrap_or("all"), args.vars)? + "\n");
    }
    let print = if args.yaml { to_yaml } else { |value: &_| to_json(value) + "\n" };
    if let Some(pattern) = &args.host {
        let hosts = inventory.select(pattern)?;
        let [host] = hosts.as_slice() else {
            let message = format!("`--host {pattern}` matches {} hosts", hosts.len());
            return Err(Problem::new(message).hint("give the name of one host").into());
        };
        inventory.unread(host).or(())?;
        return Ok(print(&inventory.host(host)));
    }
    let limit = args.limit.as_deref().map(|pattern| inventory.select(pattern)).transpose()?;
    let limit = limit.as_deref();
    let listed = inventory
        .hosts()
        .filter(|host| limit.is_none_or(|limit| limit.iter().any(|name| name == host)));
    inventory.unread_of(listed).or(())?;
    Ok(print(&if args.yaml { inventory.list_nested(limit) } else { inventory.list(limit) }))
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::{Args as _, Command, FromArgMatches as _};
    use rrecover_base::error::Kind;

    fn parse(words: &[&str]) -> Result<Args, clap::Error> {
        let command = Args::augment_args(Command::new("inventory"));
        Args::from_arg_matches(&command.try_get_matches_from([&["inventory"], words].concat())?)
    }

    fn output(words: &[&str]) -> Result<String, Failure> {
        run(&parse(&[&["-i", "n1,n2,"], words].concat()).unwrap())
    }

    #[test]
    fn each_action_prints_what_it_is_asked_for() {
        let list = output(&["--list", "--limit", "n2", "-e", "a=1"]).unwrap();
        let list: serde_json::Value = serde_json::from_str(&list).unwrap();
        assert_eq!(list["_meta"]["hostvars"], serde_json::json!({"n2": {"a": "1"}}));
        assert_eq!(output(&["--host", "n1", "-e", "a=b", "--yaml"]).unwrap(), "a: b\n");
        assert_eq!(output(&["--graph", "ungrouped"]).unwrap(), "@ungrouped:\n  |--n1\n  |--n2\n");
    }

    #[test]
    fn what_makes_no_sense_is_refused_before_anything_is_read() {
        for words in [
            &[][..],
            &["--list", "--graph"],
            &["--list", "--vars"],
            &["--host", "a", "--limit", "b"],
            &["--list", "g"],
        ] {
            assert!(parse(words).is_err(), "{words:?}");
        }
    }

    #[test]
    fn unknown_names_are_usage_errors() {
        for words in [["--host", "n3"], ["--host", "all"], ["--graph", "n1"]] {
            assert_eq!(output(&words).unwrap_err().kind, Kind::Usage, "{words:?}");
        }
    }
}
