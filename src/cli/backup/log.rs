//! `rrecover backup log`: shows when objects were created, changed and deleted.

use super::source::KeyArgs;
use super::store::InventoryArg;
use crate::cli::options::OutputForm;
use crate::cli::screen::Screen;
use clap::Args;
use rrecover_backup::{Burst, Entry, Selection, Shown, recorded, time, utc};
use rrecover_base::error::{Failure, Kind};
use rrecover_base::units::exact_time;
use serde_json::json;

/// The arguments of `rrecover backup log`.
#[derive(Debug, Args)]
pub(super) struct LogArgs {
    /// Show only this namespace and what is in it.
    #[arg(short, long)]
    namespace: Option<String>,
    /// Show only objects of this kind, such as `Deployment`. Events and leases are shown only if they are named here.
    #[arg(long)]
    kind: Option<String>,
    /// Show only the object with this name.
    #[arg(long)]
    name: Option<String>,
    /// Show only what happened since this time, such as `10 minutes ago` or `17:17`.
    #[arg(long, value_name = "TIME", value_parser = time)]
    since: Option<i64>,
    /// Show each object of a mass deletion.
    #[arg(long)]
    all: bool,
    /// Output format.
    #[arg(long, short, value_enum, default_value = "human")]
    output: OutputForm,
    #[command(flatten)]
    of: InventoryArg,
    #[command(flatten)]
    keys: KeyArgs,
}

/// Prints the changes as they are read.
pub(super) async fn run(args: &LogArgs, screen: &Screen) -> Result<String, Failure> {
    let unlocked = args.keys.unlock(&args.of.inventory, screen).await?;
    if recorded(&unlocked.store).await?.is_empty() {
        return Err(Failure::new(
            Kind::Refused,
            format!("no changes of `{}` are recorded", unlocked.store.cluster()),
        )
        .hint("`rrecover backup follow` records changes"));
    }
    let (namespace, kind, name) = (args.namespace.clone(), args.kind.clone(), args.name.clone());
    let selection = Selection { namespace, kind, name, selector: None };
    let (human, mut any, mut burst) = (args.output == OutputForm::Human, false, Burst::default());
    let print = |shown: Vec<Shown>| {
        for line in shown
            .into_iter()
            .flat_map(|shown| if human { lines(shown, args.all) } else { events(shown) })
        {
            screen.result(&line);
        }
    };
    let mut matched = false;
    let each = |entry: Option<Entry>| {
        matched |= entry.is_some();
        if human && !std::mem::replace(&mut any, true) {
            let width = exact_time(entry.as_ref().map_or(0, |it| it.at)).len();
            screen
                .result(&format!("{:width$}  {:>10}  {:11}  OBJECT", "TIME", "REVISION", "EVENT"));
        }
        if let Some(entry) = entry {
            return print(burst.add(entry));
        }
        print(burst.close());
        let gap = json!({"event": "gap", "version": rrecover_playbook::event::VERSION}).to_string();
        screen.result(if human { "(a gap: the changes here were not recorded)" } else { &gap });
    };
    let others = unlocked.log().read(&selection, args.since.unwrap_or(0), each).await;
    print(burst.close());
    if let others @ 1.. = others? {
        screen.talk(&format!(
            "note: {others} changes to etcd keys that are not Kubernetes objects are not shown"
        ));
    }
    Ok(if human && !matched {
        "no changes to matching Kubernetes objects are recorded"
    } else {
        ""
    }
    .to_owned())
}

/// Formats an entry for people. With `all`, a mass deletion is followed by each of its changes.
fn lines(shown: Shown, all: bool) -> Vec<String> {
    let line = |entry: &Entry, what: &str, object: &str| {
        format!(
            "{}  {:>10}  {what:11}  {}",
            exact_time(entry.at),
            entry.revision,
            object.escape_debug()
        )
    };
    let change = |entry: &Entry| line(entry, entry.what, &entry.object());
    let before = |entry: &Entry| format!("; the state before: --at {}", entry.revision - 1);
    match shown {
        Shown::Change(entry, begins) => {
            vec![change(&entry) + &if begins { before(&entry) } else { String::new() }]
        }
        Shown::MassDeletion(mass) => {
            let summary =
                line(&mass.first, "deleted", &format!("{} objects ({})", mass.count, mass.summary))
                    + &before(&mass.first);
            let is_cause = |entry: &Entry| *entry == mass.first && entry.resource == "namespaces";
            let others =
                mass.entries.iter().filter(|(entry, is_part)| all || !is_part || is_cause(entry));
            std::iter::once(summary).chain(others.map(|(entry, _)| change(entry))).collect()
        }
    }
}

/// Formats an entry as JSON events. A mass deletion is followed by each of its changes.
fn events(shown: Shown) -> Vec<String> {
    let version = rrecover_playbook::event::VERSION;
    let change = |Entry { at, revision, what, resource, namespace, name, .. }| {
        json!({
            "event": "change", "version": version, "time": utc(at), "revision": revision,
            "what": what, "resource": resource, "namespace": namespace, "name": name,
        })
        .to_string()
    };
    match shown {
        Shown::Change(entry, _) => vec![change(entry)],
        Shown::MassDeletion(mass) => {
            let summary = json!({
                "event": "mass_deletion", "version": version, "time": utc(mass.first.at), "objects": mass.count,
                "revision_before": mass.first.revision - 1,
            });
            std::iter::once(summary.to_string())
                .chain(mass.entries.into_iter().map(|(entry, _)| change(entry)))
                .collect()
        }
    }
}
