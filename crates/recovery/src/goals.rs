//! Determines a run's goal: the operation, such as `recover-control-plane`, that its playbooks name with `decide:`.

use rrecover_base::error::Problem;
use rrecover_playbook::playbook::Playbook;
use rrecover_state::goal;

/// Returns the goal that all the playbooks share; `None` if they name none.
pub(super) fn goal(playbooks: &[Playbook]) -> Result<Option<String>, Problem> {
    let mut found: Option<&str> = None;
    for name in playbooks.iter().flat_map(Playbook::decisions) {
        if !goal::NAMES.contains(&name) {
            return Err(goal::unknown(name));
        }
        if found.is_some_and(|other| other != name) {
            let message = format!("`{name}` cannot run together with a playbook for another goal");
            return Err(Problem::new(message).hint("run each playbook separately"));
        }
        found = Some(name);
    }
    Ok(found.map(str::to_owned))
}
