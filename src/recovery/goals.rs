//! Determines the goal that the playbooks name with `decide:`.

use crate::cluster::goal;
use crate::error::Problem;
use crate::playbook::Playbook;

/// Returns the goal that all the playbooks share; `None` if they name none.
pub(super) fn goal(playbooks: &[Playbook]) -> Result<Option<String>, Problem> {
    let mut found: Option<&str> = None;
    for name in playbooks.iter().flat_map(Playbook::decisions) {
        if !goal::NAMES.contains(&name) {
            return Err(goal::unknown(name));
        }
        if found.is_some_and(|other| other != name) {
            let message = format!("`{name}` cannot run with playbooks that have another goal");
            return Err(Problem::new(message).hint("run them one after another"));
        }
        found = Some(name);
    }
    Ok(found.map(str::to_owned))
}
