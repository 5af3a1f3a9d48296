//! Undoes the restore of a server's SQLite database, by restoring the database that the run has kept next to it.

use super::history::{Change, Operation};
use super::{Preparation, Prepared, Undo, refused};
use rrecover_base::error::Failure;
use rrecover_playbook::playbook;
use rrecover_probe::save_output;
use rrecover_shell::variables;
use rrecover_state::repair::RepairAction;
use tempfile::NamedTempFile;

/// Prints the first database that the `runs` have kept, as a `tar` file.
const ARCHIVE: &str = r#"for run in $runs; do
	kept=$(ls -dtr "$database.rrecover-$run".*/ 2>/dev/null | while read -r one; do [ ! -s "$one/state.db" ] || echo "$one"; done | head -n 1)
	[ -z "$kept" ] || break
done
[ -n "$kept" ] || { echo 'there was none, or its copy was deleted' >&2; exit 1; }
cd "$kept" && tar -chf - state.db*"#;

/// Returns the host and path of the database that an operation has replaced.
pub(super) fn replaced(operation: &Operation) -> Option<(&str, &str)> {
    operation.attempts().flat_map(|attempt| &attempt.repairs).find_map(|it| match &it.fix {
        RepairAction::Database { path, .. } => Some((&*it.host, &**path)),
        _ => None,
    })
}

/// Fetches the kept database, and prepares the rollback to it.
pub(super) async fn prepare(
    undo: &Undo<'_>,
    with: &Preparation<'_>,
    (host, path): (&str, &str),
) -> Result<Prepared, Failure> {
    let (operation, label) = (undo.operation, undo.operation.label());
    let last = operation.attempts().flat_map(|attempt| &attempt.repairs).next_back();
    if last.is_some_and(|it| matches!(it.fix, RepairAction::Revert { .. })) {
        return Err(refused(format!("{label} has put the earlier database back itself")));
    }
    let runs: Vec<&str> = operation.attempts().map(|attempt| &*attempt.run.id).collect();
    let script = variables(&[("database", path), ("runs", &runs.join(" "))]) + ARCHIVE;
    let fetch = async {
        let file = NamedTempFile::new().map_err(|error| error.to_string())?;
        let connection = with.pool.connect(host).await.map_err(|error| error.to_string())?;
        save_output(&*connection, with.pool.run_as(host), script, file.as_file()).await?;
        Ok::<_, String>(file)
    };
    let file = fetch.await.map_err(|reason| {
        refused(format!("cannot fetch the database from before {label} from {host}")).cause(reason)
    })?;
    let mut remarks = vec![format!("undo {label}: restores the database from before that run")];
    remarks.extend(undo.overtaken(Change::Files));
    let playbook = playbook::load("restore-cluster-state", with.means.clone())?;
    Ok(Prepared { playbook, variables: Vec::new(), remarks, temporary: Some(file) })
}
