//! `rrecover backup restore-objects`: restores a namespace or individual objects into the live cluster.

use super::place::PlaceArgs;
use super::source::StoredArgs;
use crate::cli::options::OutputForm;
use crate::cli::resume::pin_time;
use crate::cli::screen::Screen;
use crate::cli::state::StateOption;
use clap::{ArgGroup, Args};
use rrecover_backup::{Console, ObjectRestore, Point, Selection, Source, time};
use rrecover_base::error::{Failure, Kind};
use rrecover_base::units::exact_time;
use rrecover_recovery::{self as recovery, Run, RunOptions, Session};
use std::sync::Arc;
use std::time::Duration;

/// The arguments of `rrecover backup restore-objects`.
#[derive(Debug, Args)]
#[expect(clippy::struct_excessive_bools, reason = "each is a switch of the command line")]
#[command(group(ArgGroup::new("chosen").required(true).multiple(true)))]
pub(super) struct RestoreArgs {
    /// A snapshot file, a directory created by `backup fetch`, or the ID of a backup in the store [default: the newest
    /// complete backup].
    #[arg(value_name = "SNAPSHOT|BACKUP")]
    from: Option<String>,
    /// Restore only what is in this namespace.
    #[arg(short, long, group = "chosen")]
    namespace: Option<String>,
    /// Restore only objects of this kind, such as `Deployment`.
    #[arg(long, group = "chosen")]
    kind: Option<String>,
    /// Restore only the object with this name.
    #[arg(long, requires = "kind")]
    name: Option<String>,
    /// Restore only objects with these labels, as in `kubectl get --selector`.
    #[arg(long, group = "chosen")]
    selector: Option<String>,
    /// Restore the namespace under another name, next to the original.
    #[arg(long, value_name = "NAME", requires = "namespace")]
    rename_namespace: Option<String>,
    /// Restore objects as they were just before they, or their namespace, were last deleted; needs `backup follow`.
    #[arg(long, conflicts_with = "at")]
    before_deletion: bool,
    /// Search all changes since this time, which must be before the deletion started [default: as far back as needed].
    #[arg(long, value_name = "TIME", value_parser = time, requires = "before_deletion")]
    since: Option<i64>,
    /// Wait this long for volume claims to be bound and workloads to be ready; 0 skips the check.
    #[arg(long, value_name = "SECONDS", default_value = "300")]
    wait: u32,
    /// Also overwrite fields that another field manager has changed and now owns.
    #[arg(long)]
    force_conflicts: bool,
    /// Accept a snapshot or backup of another cluster.
    #[arg(long)]
    other_cluster: bool,
    /// Take over the cluster's lock from a run that is definitely dead.
    #[arg(long)]
    take_over: bool,
    /// Restore without asking for confirmation.
    #[arg(long)]
    yes: bool,
    /// Show what would be restored, and change nothing.
    #[arg(short = 'C', long)]
    check: bool,
    #[command(flatten)]
    shared: StateOption,
    #[command(flatten)]
    stored: StoredArgs,
    #[command(flatten)]
    place: PlaceArgs,
}

/// Restores what is chosen, and says how much that was.
pub(super) async fn run(args: RestoreArgs, screen: &Screen) -> Result<String, Failure> {
    pin_time("at", args.stored.at.and_then(Point::as_time))?;
    pin_time("since", args.since)?;
    let (namespace, kind, name) = (args.namespace.clone(), args.kind.clone(), args.name.clone());
    let restore = ObjectRestore {
        selection: Selection { namespace, kind, name, selector: args.selector.clone() },
        rename_namespace: args.rename_namespace.clone(),
        of_other_cluster: args.other_cluster,
        wait: Duration::from_secs(args.wait.into()),
    };
    let mut source = args.source(&restore.selection, args.since, screen).await?;
    let mut session = super::session(&args.place.target)?;
    session.use_backups(args.stored.keys.settings(&session.sources));
    let plane = args.place.reach_in(&mut session).await?;
    let run = args.run(session).await?;
    let restored = Box::pin(async {
        run.must_be_unlocked(&plane.pool).await?;
        let mut intact = args.before_deletion && args.since.is_none();
        let plan = loop {
            if let Some(plan) = restore.read(&plane, &source, intact, screen).await? {
                break plan;
            }
            screen.talk(
                "objects were already being deleted then, so all recorded changes are searched",
            );
            (source, intact) = (args.source(&restore.selection, Some(0), screen).await?, false);
        };
        let lines = plan.lines();
        for line in &lines {
            screen.talk(line);
        }
        match plan.question() {
            None => {
                plan.verify(plane.living(), (!args.check).then_some(restore.wait), screen).await
            }
            Some(_) if args.check => {
                plan.conflicts().iter().for_each(|conflicts| screen.talk(conflicts));
                Ok(plan.summary())
            }
            Some(question) => {
                let about = |question: String| run.session.about_cluster(&question);
                args.confirm(about(question), plan.conflicts().map(about), screen).await?;
                run.exclusively(
                    &plane.pool,
                    &lines,
                    Box::pin(plan.write(plane.living(), restore.wait, screen)),
                )
                .await
            }
        }
    })
    .await;
    plane.pool.close().await;
    restored
}

impl RestoreArgs {
    /// Creates the run that has the lock and the journal.
    async fn run(&self, session: Session) -> Result<Run, Failure> {
        let selection = recovery::Selection {
            playbooks: vec!["restore-objects".to_owned()],
            ..recovery::Selection::default()
        };
        let options = RunOptions {
            yes: self.yes,
            check: self.check,
            take_over: self.take_over,
            ..RunOptions::default()
        };
        let operator = Screen::new(OutputForm::Human, 0);
        recovery::Operator::built_in(&operator, options);
        let mut run = Run::without_playbooks(session, selection, options, Arc::new(operator));
        run.state = self.shared.open().await?;
        Ok(run)
    }

    /// Finds what to restore from. `since` is where the search for a deletion ends.
    async fn source(
        &self,
        selection: &Selection,
        since: Option<i64>,
        screen: &Screen,
    ) -> Result<Source, Failure> {
        let (mut stored, inventory) = (self.stored.clone(), &self.place.target.sources.inventory);
        if self.before_deletion {
            let began = self
                .stored
                .keys
                .unlock(inventory, screen)
                .await?
                .log()
                .last_deletion(selection, since)
                .await?;
            screen.talk(&format!(
                "the last deletion began at {}, with {}",
                exact_time(began.at),
                began.object().escape_debug()
            ));
            stored =
                StoredArgs { at: Some(Point::Revision(began.revision - 1)), ..self.stored.clone() };
        }
        stored.source(self.from.as_deref(), &self.place, screen).await
    }

    /// Asks the questions that no option has answered.
    async fn confirm(
        &self,
        question: String,
        conflicts: Option<String>,
        screen: &Screen,
    ) -> Result<(), Failure> {
        let questions = [
            ((!self.yes).then_some(question), "--yes"),
            (conflicts.filter(|_| !self.force_conflicts), "--force-conflicts"),
        ];
        for (question, option) in
            questions.into_iter().filter_map(|(question, option)| Some((question?, option)))
        {
            let (message, hint) = match screen.confirm(&question).await {
                Some(true) => continue,
                Some(false) => ("you said no", "nothing was restored".to_owned()),
                None => (
                    "this needs confirmation, and there is no terminal to ask on",
                    format!("nothing was restored; add `{option}`"),
                ),
            };
            return Err(Failure::new(Kind::Refused, message).cause(question).hint(hint));
        }
        Ok(())
    }
}
