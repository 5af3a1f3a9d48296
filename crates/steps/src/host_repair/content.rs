//! Writes a file whose content the decision has computed, and the guard has checked.
//!
//! The content may have secrets, so plans, events and journals have only its digest. It stays in this process.

use super::Task;
use super::restore::{install, shown_diff};
use crate::peer_copy::Seen;
use crate::{ModuleError, Outcome};
use rrecover_base::quote;
use rrecover_state::kube::last_ran::digest;
use rrecover_state::layout::parent;
use rrecover_state::repair::HostRepair;
use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

static CONTENTS: Mutex<BTreeMap<String, String>> = Mutex::new(BTreeMap::new());

/// Makes the contents of these repairs available to the step.
pub fn provide_contents(repairs: &[HostRepair]) {
    let contents = repairs.iter().filter_map(|repair| repair.content.clone());
    CONTENTS
        .lock()
        .unwrap_or_else(PoisonError::into_inner)
        .extend(contents.map(|it| (digest(&it), it)));
}

pub(super) async fn write(
    task: Task<'_>,
    path: &str,
    sha256: &str,
    permissions: &[String; 3],
) -> Result<Outcome, ModuleError> {
    let text = CONTENTS.lock().unwrap_or_else(PoisonError::into_inner).get(sha256).cloned();
    let (text, like) =
        text.zip(Seen::read(&format!("{} {sha256}", permissions.join(" ")))).ok_or_else(|| {
            ModuleError::Failed(format!(
                "this run has not planned a content for {path}; nothing was changed"
            ))
        })?;
    let diff = if task.context.diff { shown_diff(task, path, &text).await } else { String::new() };
    if task.context.check {
        return Ok(Outcome { diff, ..Outcome::changed(format!("would restore {path}")) });
    }
    let prepare = format!("keep {}; umask 022; mkdir -p -- {}", quote(path), quote(parent(path)));
    task.script()?.then(&prepare).run(task.context, &format!("saving {path}"), "mkdir").await?;
    install(task, path, text, &like).await?;
    Ok(Outcome { diff, ..Outcome::changed(format!("restored {path}")) })
}
