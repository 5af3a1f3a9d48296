//! Lets a step start its work in the background, so that it overlaps the next tasks.
//!
//! A later task with the same step and arguments on the same host takes the result. If there is none, or the work has
//! failed, that task does the work itself and reports its own error. So the work must be safe to interrupt and to repeat.

use super::{Args, Context, ModuleError, Outcome, Parameter};
use std::any::Any;
use std::sync::{Mutex, MutexGuard, PoisonError};
use tokio::task::JoinSet;

/// Whether the task only starts the work.
pub(super) const BACKGROUND: Parameter = Parameter::optional("background");

/// What the starting task and the later one have in common.
#[derive(PartialEq)]
pub(super) struct Work {
    run: String,
    host: String,
    step: &'static str,
    args: Args,
}

/// One task of the runtime, which is cancelled when this is dropped.
type Running = JoinSet<Option<Box<dyn Any + Send>>>;

fn started() -> MutexGuard<'static, Vec<(Work, Running)>> {
    static STARTED: Mutex<Vec<(Work, Running)>> = Mutex::new(Vec::new());
    STARTED.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Work {
    /// Identifies the work of a task.
    pub(super) fn of(step: &'static str, context: &Context, args: &Args) -> Self {
        let mut args = args.clone();
        args.0.remove("background");
        Self { run: context.run_id.clone(), host: context.connection.host().to_owned(), step, args }
    }

    /// Starts the work, and returns at once.
    pub(super) fn start<T: Any + Send>(
        self,
        work: impl Future<Output = Result<T, ModuleError>> + Send + 'static,
    ) {
        let mut running = Running::new();
        running.spawn(async { Some(Box::new(work.await.ok()?) as _) });
        started().push((self, running));
    }

    /// Waits for the result; `None` if the work was not started, or has failed.
    pub(super) async fn result<T: Any>(self) -> Option<T> {
        let (_, mut running) = started().extract_if(.., |(work, _)| *work == self).next()?;
        Some(*running.join_next().await?.ok()??.downcast().ok()?)
    }
}

/// Runs a step that copies files, or only starts it if the task says `background`.
pub(super) async fn copy<F: Future<Output = Result<Outcome, ModuleError>> + Send + 'static>(
    step: &'static str,
    (context, args): (&Context, &Args),
    run: fn(Context, Args) -> F,
) -> Result<Outcome, ModuleError> {
    let (work, copy) =
        (Work::of(step, context, args), Box::pin(run(context.clone(), args.clone())));
    if !args.boolean("background", false)? {
        return match work.result().await {
            Some(outcome) => Ok(outcome),
            None => copy.await,
        };
    }
    if context.check {
        return Ok(Outcome::changed("would start the copy"));
    }
    work.start(copy);
    Ok(Outcome::changed("started the copy"))
}

/// Cancels the work of a run that no task has waited for, so that none outlives the run's lock.
pub async fn cancel(run: &str) {
    let left: Vec<_> = started().extract_if(.., |(work, _)| work.run == run).collect();
    for (_, mut running) in left {
        running.shutdown().await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn work(run: &str, host: &str) -> Work {
        Work { run: run.into(), host: host.into(), step: "step", args: Args::default() }
    }

    #[tokio::test]
    async fn only_a_success_is_handed_on_and_only_once_to_its_own_host() {
        work("first", "a").start(async { Ok(7_u8) });
        work("first", "b").start(async { Err::<u8, _>(ModuleError::Failed("full".into())) });
        for (host, expected) in [("c", None), ("b", None), ("a", Some(7_u8)), ("a", None)] {
            assert_eq!(work("first", host).result().await, expected, "{host}");
        }
    }

    #[tokio::test]
    async fn cancelled_work_leaves_no_temporary_file() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let path = file.path().to_owned();
        work("second", "a").start(async {
            std::future::pending::<()>().await;
            Ok(file)
        });
        cancel("another").await;
        assert!(path.exists());
        cancel("second").await;
        assert!(!path.exists());
    }
}
