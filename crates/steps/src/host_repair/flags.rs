//! Edits flags in a static pod's manifest or in a unit's files.

use super::Task;
use super::restore::install;
use crate::static_pod::set_arguments;
use crate::{ModuleError, Outcome, diff, peer_copy};
use indexmap::IndexMap;
use rrecover_state::kube::adapt::bytes_without_flag;

pub(super) async fn set(
    task: Task<'_>,
    path: &str,
    flags: &IndexMap<String, Option<String>>,
) -> Result<Outcome, ModuleError> {
    let flags = Vec::from_iter(flags.clone());
    edit(task, &[path.to_owned()], |bytes| {
        let text = str::from_utf8(bytes).map_err(|_| "it is not UTF-8 text")?;
        set_arguments(text, &flags).map(String::into_bytes).map_err(|error| error.to_string())
    })
    .await
}

pub(super) async fn remove(
    task: Task<'_>,
    paths: &[String],
    flag: &str,
) -> Result<Outcome, ModuleError> {
    let outcome = edit(task, paths, |bytes| bytes_without_flag(bytes, flag)).await?;
    if outcome.changed {
        return Ok(outcome);
    }
    Err(ModuleError::Failed(format!(
        "`--{flag}` is in none of {}; nothing was changed",
        paths.join(", ")
    )))
}

async fn edit(
    task: Task<'_>,
    paths: &[String],
    change: impl Fn(&[u8]) -> Result<Vec<u8>, String>,
) -> Result<Outcome, ModuleError> {
    let (mut changed, mut diffs) = (Vec::new(), String::new());
    for path in paths {
        let Some(file) = peer_copy::look(task.context, path).await? else { continue };
        let before = peer_copy::read_bytes(task.context, path).await?;
        let after = change(&before)
            .map_err(|why| ModuleError::Failed(format!("{path} cannot be changed: {why}")))?;
        if after != before {
            let [old, new] = [&before, &after].map(|it| String::from_utf8_lossy(it));
            diffs += &diff::lines(path, &old, &new);
            install(task, path, after, &file).await?;
            changed.push(path.as_str());
        }
    }
    if changed.is_empty() {
        return Ok(Outcome::ok("is up to date"));
    }
    let verb = if task.context.check { "would change" } else { "changed" };
    let diff = if task.context.diff { diffs } else { String::new() };
    Ok(Outcome { diff, ..Outcome::changed(format!("{verb} {}", changed.join(", "))) })
}
