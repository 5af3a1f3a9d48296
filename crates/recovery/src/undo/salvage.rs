//! Undoes a salvage by putting the damaged files back, so that they can be salvaged in another way.

use super::history::Operation;
use super::kept::{ItemKind, Kept};
use super::{Preparation, Prepared, Undo, refused};
use crate::catalog;
use rrecover_base::error::Failure;
use rrecover_model::decision::SalvagePlan;
use rrecover_playbook::playbook;
use serde_json::{Map, json};

const PLAYBOOK: &str = "parts/undo-salvage.yml";

/// Returns the last salvage that an operation has started, and the ID of its run.
pub(super) fn of(operation: &Operation) -> Option<(&SalvagePlan, &str)> {
    operation.attempts().filter_map(|it| Some((it.salvage.as_deref()?, &*it.run.id))).last()
}

pub(super) async fn prepare(
    undo: &Undo<'_>,
    with: &Preparation<'_>,
    (salvage, run): (&SalvagePlan, &str),
) -> Result<Prepared, Failure> {
    let (operation, label) = (undo.operation, undo.operation.label());
    let mut later = undo.history.after(operation);
    if later
        .any(|it| it.main().undoes().is_some_and(|run| operation.has(run)) && it.last().succeeded())
    {
        return Err(refused(format!("{label} has been undone already"))
            .hint("to salvage the data again: `rrecover play recover-control-plane`"));
    }
    let wanted = with.session.wanted("recover-control-plane", None)?;
    let names: Vec<String> = wanted.hosts.iter().map(|it| it.host.clone()).collect();
    let kept = Kept::on(&names, with.session, with.pool).await?;
    let etcd = operation.attempts().filter_map(|it| it.decision.as_ref()).last().map(|it| &it.etcd);
    let mut hosts = Map::new();
    for name in &names {
        let asides = kept.items.iter().filter(|it| it.kind == ItemKind::Aside && it.host == *name);
        let aside = asides.filter(|it| operation.has(&it.run)).min_by_key(|it| &it.run);
        let run = if salvage.server.is_some() { Some(run) } else { aside.map(|it| &*it.run) };
        if (run.is_none() && *name == salvage.host) || kept.unseen.contains_key(name) {
            let mut failure =
                refused(format!("the data from before {label} was not found on {name}"));
            failure.causes.extend(kept.unseen.values().cloned());
            return Err(failure);
        }
        let token = etcd.and_then(|it| it.restore.as_ref()).map(|it| it.token.clone());
        let token = token.unwrap_or(format!("embedded-rr-{}", run.unwrap_or_default()));
        let data_dir =
            aside.and_then(|it| it.path.rsplit_once("rrecover-")).map_or("", |(start, _)| start);
        let (data_dir, database) =
            (data_dir.trim_end_matches(['.', '/']), &salvage.salvaged.paths[0]);
        let own = json!({"run": run, "server": salvage.server, "database": database, "data_dir": data_dir, "token": token});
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
    let text = catalog::built_in_text(PLAYBOOK).unwrap_or_default();
    let playbook = playbook::load_text(PLAYBOOK, text, with.means.clone())?;
    Ok(Prepared { playbook, variables, remarks, temporary: None })
}
