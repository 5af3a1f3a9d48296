//! `rrecover inventory mark-broken|unmark|add|remove`: edits the inventory's files and shows the diff.

use crate::cli::configuration::Configuration;
use crate::cli::options::sources::SourceArgs;
use crate::cli::typed;
use rrecover_base::error::Failure;
use rrecover_base::redact::Redactor;
use rrecover_playbook::inventory::Inventory;
use rrecover_state::groups::CONTROL_PLANE;
use similar::{ChangeTag, TextDiff};

pub(crate) use rrecover_inventory::Edit;

/// Changes to the inventory's own files, which keep every other byte as it is.
#[derive(Debug, Clone, clap::Subcommand)]
pub(crate) enum Change {
    /// Mark an etcd or control-plane host as broken: the next recovery rebuilds or removes it
    MarkBroken(HostArgs),
    /// Unmark a host that is marked as broken
    Unmark(HostArgs),
    /// Add a host to existing groups
    Add {
        /// Which host, in which inventory.
        #[command(flatten)]
        of: HostArgs,
        /// The group; may be repeated
        #[arg(short, long, value_name = "GROUP", required = true)]
        group: Vec<String>,
        /// A variable to set for a new host; may be repeated
        #[arg(short, long, value_name = "KEY=VALUE", value_parser = key_value)]
        set: Vec<(String, String)>,
    },
    /// Remove a host from the inventory, or only from some groups
    Remove {
        /// Which host, in which inventory.
        #[command(flatten)]
        of: HostArgs,
        /// Remove the host from this group only; may be repeated
        #[arg(short, long, value_name = "GROUP")]
        group: Vec<String>,
    },
}

/// Which host, in which inventory.
#[derive(Debug, Clone, clap::Args)]
pub(crate) struct HostArgs {
    /// The host's name in the inventory
    #[arg(value_name = "HOST")]
    host: String,
    #[command(flatten)]
    sources: SourceArgs,
    /// Show the change without writing it
    #[arg(short = 'C', long)]
    check: bool,
}

fn key_value(text: &str) -> Result<(String, String), String> {
    match text.split_once('=') {
        Some((key, value)) if !key.trim().is_empty() => Ok((key.trim().into(), value.into())),
        _ => Err("write `KEY=VALUE`".to_owned()),
    }
}

impl Change {
    fn parts(&self) -> (&HostArgs, Edit) {
        match self {
            Self::MarkBroken(of) => (of, Edit::MarkBroken(of.host.clone())),
            Self::Unmark(of) => (of, Edit::Unmark(of.host.clone())),
            Self::Remove { of, group } if group.is_empty() => (of, Edit::Remove(of.host.clone())),
            Self::Remove { of, group } => {
                (of, Edit::TakeOut { host: of.host.clone(), groups: group.clone() })
            }
            Self::Add { of, group, set } => {
                let (host, groups, variables) = (of.host.clone(), group.clone(), set.clone());
                (of, Edit::Add { host, groups, variables })
            }
        }
    }

    /// Makes the change and gives what changed, line by line, and what follows from it.
    pub(super) fn run(&self) -> Result<String, Failure> {
        let (args, edit) = self.parts();
        let configuration = Configuration::of_process()?;
        let vault = configuration.vault(&args.sources.vault, &Redactor::default())?;
        let sources = args.sources.sources(Vec::new(), &configuration, vault)?;
        let before = Inventory::load(&sources)?;
        let changes = before.edit(&sources, &edit)?;
        let texts = changes.iter().map(|change| (change.path.clone(), change.after.clone()));
        let after = Inventory::load_with(&sources, texts.collect())?;
        let mut text = String::new();
        for change in &changes {
            if !args.check {
                change.write()?;
            }
            let path = change.path.display();
            text.push_str(&format!("--- {path} (before)\n+++ {path} (after)\n"));
            text.push_str(&changed_lines(&change.before, &change.after));
        }
        for note in notes(&before, &after, &edit) {
            text.push_str(&typed::complete(&note));
            text.push('\n');
        }
        if args.check && !changes.is_empty() {
            text.push_str("Check mode: nothing was changed\n");
        }
        Ok(text)
    }
}

/// The lines that go (`-`) and come (`+`), each under its INI section or its YAML parents.
fn changed_lines(before: &str, after: &str) -> String {
    let indent = |line: &str| line.len() - line.trim_start().len();
    // The lines that enclose the current one, and whether each has been shown.
    let mut enclosing: Vec<(&str, bool)> = Vec::new();
    let mut text = String::new();
    for change in TextDiff::from_lines(before, after).iter_all_changes() {
        let (line, changed) = (change.value().trim_end(), change.tag() != ChangeTag::Equal);
        let is_content = !line.is_empty() && !line.trim_start().starts_with(['#', ';']);
        let is_section = line.starts_with('[');
        if is_content {
            let encloses = |outer: &str| outer.starts_with('[') || indent(outer) < indent(line);
            enclosing.retain(|(outer, _)| !is_section && encloses(outer));
        }
        for (outer, shown) in enclosing.iter_mut().filter(|_| changed && is_content) {
            if !std::mem::replace(shown, true) {
                text.push_str(&format!(" {outer}\n"));
            }
        }
        if changed {
            text.push_str(&format!("{}{line}\n", change.tag()));
        }
        if is_content {
            enclosing.push((line, changed));
        }
    }
    text
}

/// The groups that the host came to or left, and what that means for the next recovery.
fn notes(before: &Inventory, after: &Inventory, edit: &Edit) -> Vec<String> {
    let host = edit.host();
    let groups = |inventory: &Inventory| -> Vec<String> {
        let names =
            inventory.groups().into_keys().filter(|name| name != "all" && name != "ungrouped");
        names.filter(|group| inventory.named_in(host, group).contains(group)).collect()
    };
    let (old, new) = (groups(before), groups(after));
    let only_in = |one: &[String], other: &[String]| {
        one.iter().filter(|group| !other.contains(group)).cloned().collect::<Vec<_>>()
    };
    let (added, removed) = (only_in(&new, &old), only_in(&old, &new));
    let mut notes = Vec::new();
    if !added.is_empty() {
        notes.push(format!("added {host} to {}", quoted(&added)));
    }
    if !removed.is_empty() {
        notes.push(format!("removed {host} from {}", quoted(&removed)));
    }
    if added.is_empty() && removed.is_empty() {
        notes.push(nothing(&new, edit));
    }
    match edit {
        Edit::MarkBroken(_) => notes.extend(stays(after, host)),
        Edit::Add { .. } => notes.extend(more_members(before, after, host)),
        _ => {}
    }
    notes
}

fn nothing(groups: &[String], edit: &Edit) -> String {
    let host = edit.host();
    match edit {
        Edit::MarkBroken(_) => {
            let marks: Vec<String> =
                groups.iter().filter(|group| group.starts_with("broken_")).cloned().collect();
            format!("{host} is already marked as broken: it is in {}", quoted(&marks))
        }
        Edit::Unmark(_) => format!("{host} is not marked as broken; nothing to change"),
        _ => format!("{host} is already in {}; nothing to change", quoted(groups)),
    }
}

/// A host that is marked as broken comes back, unless it leaves its own groups, too.
fn stays(after: &Inventory, host: &str) -> Option<String> {
    let of = |group: &str| after.named_in(host, group);
    let mut own = of("etcd");
    own.extend(CONTROL_PLANE.iter().flat_map(|group| of(group)));
    own.sort_unstable();
    own.dedup();
    let out: String = own.iter().flat_map(|group| [" --group ", group]).collect();
    (!own.is_empty()).then(|| {
        format!(
            "{host} also stays in {}, so the next recovery rebuilds the host if it is broken; if it is healthy, the \
             recovery leaves it alone and says so\n\
             to replace {host} with another host instead:\n  \
             rrecover inventory remove {host}{out}\n  \
             rrecover inventory add NEWHOST{out}",
            quoted(&own)
        )
    })
}

/// A new member beside a broken one that stays is one member more, and rarely what is meant.
fn more_members(before: &Inventory, after: &Inventory, host: &str) -> Option<String> {
    let members = after.group_hosts("etcd");
    let is_new = members.iter().any(|name| name == host)
        && !before.group_hosts("etcd").contains(&host.to_owned());
    let broken = after.group_hosts("broken_etcd");
    let broken: Vec<&String> = members.iter().filter(|name| broken.contains(name)).collect();
    let first = broken.first().filter(|_| is_new)?;
    let out: String =
        after.named_in(first, "etcd").iter().flat_map(|group| [" --group ", group]).collect();
    Some(format!(
        "etcd will have {} members: {} is marked as broken, but still in `etcd`, so that host rejoins if reachable\n\
         to replace {first} with {host}:\n  rrecover inventory remove {first}{out}",
        members.len(),
        first
    ))
}

fn quoted(groups: &[String]) -> String {
    let quoted: Vec<String> = groups.iter().map(|group| format!("`{group}`")).collect();
    match quoted.split_last() {
        Some((last, before)) if !before.is_empty() => format!("{} and {last}", before.join(", ")),
        _ => quoted.join(""),
    }
}

#[cfg(test)]
mod tests {
    use super::changed_lines;

    #[test]
    fn a_changed_line_is_shown_with_its_section_or_its_parents() {
        let ini = changed_lines("[all]\na\n\n[etcd]\na\n", "[all]\na\nb x=1\n\n[etcd]\na\nb\n");
        assert_eq!(ini, " [all]\n+b x=1\n [etcd]\n+b\n");
        let yaml = "all:\n  hosts:\n    a:\n  children:\n    etcd:\n      hosts:\n        a:\n";
        let shown = changed_lines(yaml, &yaml.replace("        a:", "        b:"));
        assert_eq!(
            shown,
            " all:\n   children:\n     etcd:\n       hosts:\n-        a:\n+        b:\n"
        );
    }
}
