//! `rrecover backup log`: shows when objects were created, changed and deleted.

use super::source::KeyArgs;
use super::store::InventoryArg;
use crate::backup::{Entry, Point, Selection, moment, recorded};
use crate::cli::options::OutputForm;
use crate::cli::screen::Screen;
use crate::error::{Failure, Kind};
use clap::Args;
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
    /// Show only what happened since this time.
    #[arg(long, value_name = "TIME", value_parser = time)]
    since: Option<i64>,
    /// Output format.
    #[arg(long, short, value_enum, default_value = "human")]
    output: OutputForm,
    #[command(flatten)]
    of: InventoryArg,
    #[command(flatten)]
    keys: KeyArgs,
}

/// Reads a time, as milliseconds since 1970.
pub(super) fn time(text: &str) -> Result<i64, &'static str> {
    match text.parse() {
        Ok(Point::Time(time)) => Ok(time),
        _ => Err("write a time such as `2026-03-01T14:05:00Z` or `2026-03-01 15:05` (local time)"),
    }
}

/// Prints the changes as they are read.
pub(super) async fn run(args: &LogArgs, screen: &Screen) -> Result<String, Failure> {
    let unlocked = args.keys.unlock(&args.of.inventory, screen)?;
    if recorded(&unlocked.store).await?.is_empty() {
        return Err(Failure::new(
            Kind::Refused,
            format!("no changes of `{}` are recorded", unlocked.store.cluster()),
        )
        .hint("`rrecover backup follow` records changes"));
    }
    let (namespace, kind, name) = (args.namespace.clone(), args.kind.clone(), args.name.clone());
    let selection = Selection { namespace, kind, name, selector: None };
    let (human, mut any) = (args.output == OutputForm::Human, false);
    let show = |entry: Option<Entry>| {
        if human && !std::mem::replace(&mut any, true) {
            screen.result(&format!("{:24}  {:>10}  {:11}  OBJECT", "TIME", "REVISION", "EVENT"));
        }
        screen.result(&match entry {
            None if human => "(a gap: the changes here were not recorded)".to_owned(),
            None => json!({"event": "gap", "version": crate::event::VERSION}).to_string(),
            Some(Entry { at, revision, what, resource, namespace, name }) if human => {
                let object = format!("{resource} {}", format!("{namespace}/{name}").trim_start_matches('/'));
                format!("{}  {revision:>10}  {what:11}  {}", moment(at), object.escape_debug())
            }
            Some(Entry { at, revision, what, resource, namespace, name }) => json!({
                "event": "change", "version": crate::event::VERSION, "time": moment(at), "revision": revision,
                "what": what, "resource": resource, "namespace": namespace, "name": name,
            })
            .to_string(),
        });
    };
    unlocked.log().read(&selection, args.since.unwrap_or(0), show).await?;
    Ok(if human && !any {
        "no changes to matching Kubernetes objects are recorded; other etcd keys are not shown"
            .to_owned()
    } else {
        String::new()
    })
}
