//! Opens and closes the journal in which a run records its steps.

use super::run::Run;
use super::shared::WITHOUT;
use indexmap::IndexMap;
use rrecover_base::error::{Failure, Kind};
use rrecover_base::is_out_of_space;
use rrecover_playbook::event::Stats;
use rrecover_playbook::journal::{
    FILE, Invocation, Journal, JournalError, Record, clean_arguments, clean_variables, root,
};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The environment variable in which `rrecover resume` names the run that it resumes.
pub const RESUMES: &str = "RRECOVER_RESUMES";

/// Returns the directory that holds the current user's run journals.
pub fn directory() -> Result<PathBuf, Failure> {
    root(|name| std::env::var(name).ok()).ok_or_else(|| {
        Failure::new(Kind::Usage, "cannot locate the journal directory from XDG_STATE_HOME or HOME")
            .hint("set HOME to an absolute path")
    })
}

/// Creates the run's journal, or reopens it if the run continues an interrupted one.
pub(super) fn journal(run: &Run, root: &Path) -> Result<Journal, Failure> {
    let redactor = Arc::new(run.session.redactor.clone());
    let id = &run.session.run_id;
    let own = root.join(id);
    if own.join(FILE).is_file() {
        return Journal::resume(&own, redactor).map(|(journal, _)| journal).map_err(unwritable);
    }
    let arguments: Vec<String> = std::env::args().collect();
    let variables = run.session.inventory.extra_vars();
    let variables =
        variables.iter().map(|(name, variable)| (name.clone(), variable.value.clone())).collect();
    let invocation = Invocation {
        run: id.clone(),
        arguments: clean_arguments(&arguments),
        directory: std::env::current_dir().unwrap_or_default().display().to_string(),
        version: env!("CARGO_PKG_VERSION").to_owned(),
        user: rrecover_playbook::exec::lock::Holder::this_process(id).owner,
        inventories: sources(run.session.inventory.sources()),
        playbooks: run.selection.playbooks.clone(),
        variables: clean_variables(&variables),
        resumes: std::env::var(RESUMES).ok(),
    };
    Journal::create(root, &invocation, redactor).map_err(unwritable)
}

fn sources(paths: &[PathBuf]) -> Vec<String> {
    paths.iter().map(|path: &PathBuf| Path::display(path).to_string()).collect()
}

/// Closes the journal of a failed run. Ignores write errors, so that the original failure is reported.
pub(super) async fn end(journal: &Journal, failure: &Failure, stats: IndexMap<String, Stats>) {
    let _ = journal.append(Record::Notice { message: failure.message.clone() });
    let _ = journal.append(Record::RunFinished { stats, exit_code: failure.kind.exit_code() });
    let _ = journal.sync().await;
}

/// Builds the failure for an unwritable journal. The run stops, because it could not be resumed after a crash.
pub(super) fn unwritable(error: JournalError) -> Failure {
    let failure = Failure::new(Kind::Interrupted, "the run's journal cannot be written");
    let failure = match &error {
        JournalError::Io { action: "share", .. } => failure
            .hint("no further step was started; use `rrecover resume` unless another run took over")
            .hint(WITHOUT),
        JournalError::Io { reason, .. } if is_out_of_space(reason) => failure
            .hint("no further step was started; free up space under XDG_STATE_HOME, then run again"),
        _ => failure.hint(
            "no further step was started; set XDG_STATE_HOME to a directory that you can write to, then run again",
        ),
    };
    failure.cause(error)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_full_disk_is_blamed_on_free_space() {
        let hint = |errno| {
            let reason = std::io::Error::from_raw_os_error(errno).to_string();
            unwritable(JournalError::Io { action: "write", path: "/x".into(), reason })
                .hints
                .concat()
        };
        assert!(hint(28).contains("free up space"));
        assert!(hint(13).contains("that you can write to") && !hint(13).contains("space"));
    }
}
