//! `rrecover backup diff`: shows which objects a restore would recreate, lose or revert.

use super::place::PlaceArgs;
use super::source::StoredArgs;
use crate::cli::options::OutputForm;
use crate::cli::screen::Screen;
use clap::Args;
use rrecover_backup::{Comparison, Difference};
use rrecover_base::error::Failure;
use rrecover_report::table;
use serde_json::json;
use std::collections::BTreeMap;

/// The arguments of `rrecover backup diff`.
#[derive(Debug, Args)]
pub(super) struct DiffArgs {
    /// A snapshot file, a directory created by `backup fetch`, or the ID of a backup in the store [default: the newest
    /// complete backup].
    #[arg(value_name = "SNAPSHOT|BACKUP")]
    from: Option<String>,
    /// What to compare the snapshot with: `live`, the cluster as it is now, or another snapshot or backup.
    #[arg(long, value_name = "SNAPSHOT|BACKUP", default_value = "live")]
    against: String,
    /// Also compare what Kubernetes generates itself: events, leases, objects created by its controllers, and the
    /// status of every object.
    #[arg(long)]
    all: bool,
    /// Output format.
    #[arg(long, short, value_enum, default_value = "human")]
    output: OutputForm,
    #[command(flatten)]
    stored: StoredArgs,
    #[command(flatten)]
    place: PlaceArgs,
}

/// Lists both sides and names what differs.
pub(super) async fn run(args: DiffArgs, screen: &Screen) -> Result<String, Failure> {
    let source = args.stored.source(args.from.as_deref(), &args.place, screen).await?;
    let other = match args.against.as_str() {
        "live" => None,
        other => {
            let stored = StoredArgs { at: None, ..args.stored.clone() };
            Some(stored.source(Some(other), &args.place, screen).await?)
        }
    };
    let place = args.place.reach().await?;
    let compared = place.compare(&source, other.as_ref(), args.all, screen).await;
    place.pool.close().await;
    let Comparison { snapshot, now, difference } = compared?;
    let unread: BTreeMap<&str, &String> =
        snapshot.unread.iter().chain(&now.unread).map(|(kind, reason)| (&**kind, reason)).collect();
    for (kind, reason) in &unread {
        screen.talk(&format!("{kind} is not compared: {reason}"));
    }
    Ok(match args.output {
        OutputForm::Human => {
            let other = if args.against == "live" { "now" } else { "in the other snapshot" };
            let head = format!("{} objects in the snapshot, {} {other}", snapshot.len(), now.len());
            let head = match snapshot.generated + now.generated {
                0 => head,
                _ => format!(
                    "{head}\nnot compared: {} and {} Kubernetes-generated objects, and all events and leases; `--all` \
                     includes them",
                    snapshot.generated, now.generated
                ),
            };
            format!("{head}\n{}", in_words(&difference))
        }
        OutputForm::Json => {
            let mut all = json!(difference);
            all["generated"] = json!({"snapshot": snapshot.generated, "now": now.generated});
            all["unread"] = json!(unread);
            all.to_string()
        }
    })
}

fn in_words(difference: &Difference) -> String {
    let Difference { brings_back, loses, changes, .. } = difference;
    let parts = [("BRINGS BACK", brings_back), ("LOSES", loses), ("CHANGES BACK", changes)];
    if parts.iter().all(|(_, objects)| objects.is_empty()) {
        return "A restore would change no objects.".to_owned();
    }
    let mut counts: BTreeMap<&str, [usize; 3]> = BTreeMap::new();
    for (column, (_, objects)) in parts.iter().enumerate() {
        for object in *objects {
            counts.entry(&object.kind).or_default()[column] += 1;
        }
    }
    let mut rows = vec![vec!["A RESTORE".to_owned()]];
    rows[0].extend(parts.iter().map(|(name, _)| (*name).to_owned()));
    rows.extend(counts.iter().map(|(kind, counts)| {
        std::iter::once((*kind).to_owned()).chain(counts.iter().map(ToString::to_string)).collect()
    }));
    let mut text = format!("\n{}", table(&rows));
    for (name, objects) in parts.iter().filter(|(_, objects)| !objects.is_empty()) {
        let since = difference.since().filter(|_| *name == "LOSES");
        let since = since.map_or_else(String::new, |since| format!(", {since}"));
        text.push_str(&format!("\n{}{since}:\n", name.to_lowercase()));
        for object in *objects {
            text.push_str(&format!("  {}\n", object.label()));
        }
    }
    text
}
