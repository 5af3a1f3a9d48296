//! Evaluates the conditions of a task: `when`, `until`, `failed_when` and `changed_when`.

use super::variables::explained;
use crate::plan::Text;
use crate::template::Scope;

/// Whether all conditions hold; the first that does not, else.
pub(super) fn all_hold<'a>(
    scope: &Scope,
    conditions: &'a [Text],
) -> Result<Result<(), &'a Text>, String> {
    for condition in conditions {
        match scope.condition(&condition.text) {
            Ok(true) => {}
            Ok(false) => return Ok(Err(condition)),
            Err(error) => return Err(format!("{}: {}", condition.location, explained(&error))),
        }
    }
    Ok(Ok(()))
}
