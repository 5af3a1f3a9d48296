//! Undoes a salvage by putting the damaged files back, so that they can be salvaged in another way.

use super::history::Operation;
use super::kept::{ItemKind, Kept};
use super::{Preparation, Prepared, Undo, refused};
use rrecover_base::error::Failure;
use rrecover_decisions::decision::SalvagePlan;
use rrecover_playbook::playbook;
use serde_json::{Map, json};

const PLAYBOOK: &str = "parts/undo-salvage.yml";

/// Returns the last salvage that an operation has started, and the ID of its run.
pub(super) fn of(operation: &Operation) -> Option<(&SalvagePlan, &str)> {
    operation.attempts().filter_map(|it| Some((it.salvage.as_deref()?, &*it.run.id))).next_back()
}

/// Whether a host has joined the salvaged cluster. Its data has to go, also if it had none before.
fn has_joined(undo: &Undo<'_>, host: &str) -> bool {
    let since = std::iter::once(undo.operation).chain(undo.history.after(undo.operation));
    since.flat_map(Operation::attempts).flat_map(|it| &it.joined).any(|name| name == host)
}

pub(super) async fn prepare(
    undo: &Undo<'_>,
    with: &Preparation<'_>,
    (salvage, run): (&SalvagePlan, &str),
) -> Result<Prepared, Failure> {
    let (operation, label) = (undo.operation, undo.operation.label());
    let mut all = undo.history.0.iter();
    if all
        .any(|it| it.main().undoes().is_some_and(|run| operation.has(run)) && it.last().succeeded())
    {
        return Err(refused(format!("{label} has been undone already"))
            .hint("to salvage the data again: `rrecover play recover-control-plane`"));
    }
    let wanted = with.session.wanted("recover-control-plane", None)?;
    let names: Vec<String> = wanted.hosts.iter().map(|it| it.host.clone()).collect();
    let kept = Kept::on(&names, with.session, with.pool).await?;
    let etcd =
        operation.attempts().filter_map(|it| it.decision.as_ref()).next_back().map(|it| &it.etcd);
    let mut hosts = Map::new();
    for name in &names {
        let asides = kept.items.iter().filter(|it| it.kind == ItemKind::Aside && it.host == *name);
        let aside = asides.filter(|it| operation.has(&it.run)).min_by_key(|it| &it.run);
        let is_salvaged = *name == salvage.host;
        if (is_salvaged && aside.is_none() && salvage.server.is_none())
            || kept.unseen.contains_key(name)
        {
            let mut failure =
                refused(format!("the data from before {label} was not found on {name}"));
            failure.causes.extend(kept.unseen.values().cloned());
            return Err(failure);
        }
        let run = aside.map_or(run, |it| &it.run);
        let token = etcd.and_then(|it| it.restore.as_ref()).map(|it| it.token.clone());
        let data_dir = match aside.and_then(|it| it.path.rsplit_once("rrecover-")) {
            Some((start, _)) => start.trim_end_matches(['.', '/']).to_owned(),
            None => with.session.paths(name)?.data_dir,
        };
        let own = json!({
            "run": run, "server": salvage.server, "database": is_salvaged.then_some(&salvage.salvaged.paths[0]),
            "data_dir": data_dir, "token": token.unwrap_or(format!("embedded-rr-{run}")), "joined": has_joined(undo, name),
        });
        hosts.insert(name.clone(), own);
    }
    let mut remarks = vec![
        format!(
            "undo {label}: puts the damaged files back on {}, and leaves the datastore stopped",
            salvage.host
        ),
        "the Kubernetes API will be down; what was written since that run is kept next to the data"
            .to_owned(),
    ];
    remarks.extend(undo.overtaken(operation.main().change));
    let variables = vec![("rr_undo", json!({"hosts": hosts, "control_planes": salvage.hold}))];
    let playbook = playbook::load_part(PLAYBOOK, with.means.clone())?;
    Ok(Prepared { playbook, variables, remarks, temporary: None })
}
