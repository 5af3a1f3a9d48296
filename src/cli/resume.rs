//! `rrecover resume`: runs the command of an interrupted run again.
//!
//! A run always probes the cluster first, and each step checks before it changes anything, so resuming is the same as
//! starting again (`docs/decisions/0003-rounds.md`).

use super::runs::Standing;
use super::state::{Runs, StateOption, unknown};
use crate::cli::screen::Screen;
use clap::{Args, CommandFactory as _};
use rrecover_base::error::{Failure, Kind};
use rrecover_base::quote;
use rrecover_base::units::exact_time;
use rrecover_playbook::event::Event;
use rrecover_playbook::exec::EventSink;
use rrecover_playbook::journal::{Invocation, Run, STRUCK_OUT};
use rrecover_recovery::journal::RESUMES;
use rrecover_recovery::shared::LEASE;
use std::ffi::OsString;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::Command;

/// The arguments of `rrecover resume`.
#[derive(Debug, Args)]
pub(crate) struct ResumeArgs {
    /// The run's ID, or its first characters [default: the latest interrupted run].
    run: Option<String>,
    /// Carry out the plan without asking for confirmation.
    #[arg(long)]
    yes: bool,
    /// Run the command in this directory [default: where the run was started].
    #[arg(long, value_name = "DIRECTORY")]
    directory: Option<String>,
    #[command(flatten)]
    shared: StateOption,
}

/// Replaces this process with the run's command, in its original directory. Returns only on failure.
/// With `--state`, the run may be another machine's.
pub(super) async fn run(args: &ResumeArgs, screen: &Screen) -> Failure {
    let mut call = match args.shared.runs().await.and_then(|runs| invocation(args, &runs)) {
        Ok(call) => call,
        Err(failure) => return failure,
    };
    if call.arguments.get(1).is_some_and(|command| ["play", "undo", "backup"].contains(&&**command))
    {
        if args.yes && !call.arguments.iter().any(|word| word == "--yes") {
            call.arguments.push("--yes".to_owned());
        }
        if let Some(url) = args.shared.url() {
            set_state(&mut call.arguments, url);
        }
    }
    call.directory = args.directory.clone().unwrap_or(call.directory);
    // In any other directory, its paths may lead to another cluster.
    if !Path::new(&call.directory).is_dir() {
        let message =
            format!("there is no directory `{}` to resume run {} in", call.directory, call.run);
        return Failure::new(Kind::Usage, message)
            .hint("name a local directory with the run's inventory: `--directory DIRECTORY`");
    }
    again(&call, screen)
}

/// This machine may reach the same state at another address.
fn set_state(arguments: &mut Vec<String>, url: &str) {
    if let Some(at) = arguments.iter().position(|word| word == "--state") {
        arguments.drain(at..arguments.len().min(at + 2));
    }
    arguments.retain(|word| !word.starts_with("--state="));
    arguments.push(format!("--state={url}"));
}

/// How the run was called, when it was interrupted.
fn invocation(args: &ResumeArgs, runs: &Runs) -> Result<Invocation, Failure> {
    let run = if let Some(id) = &args.run {
        runs.latest(Some(id))?
    } else {
        let all = runs.list()?;
        // It may have died a moment ago, and is the one that is meant then.
        let leased = all.iter().find(|run| run.leased_by.is_some()).cloned();
        leased.or_else(|| open(all)).ok_or_else(|| {
            Failure::new(Kind::Usage, "there is no interrupted run to resume")
                .hint("`rrecover runs` lists every run")
        })?
    };
    run.state.as_ref().map_err(unknown)?;
    match Standing::of(&run) {
        Standing::Interrupted => {}
        Standing::Running => {
            let mut failure = Failure::new(Kind::Usage, format!("run {} is still running", run.id))
                .hint("wait until the run finishes, or stop it with Ctrl-C in its own terminal");
            failure.hints.extend(run.leased_by.map(|machine| {
                format!(
                    "if `{machine}` is down, try again in {LEASE} s, when the run's lease expires"
                )
            }));
            return Err(failure);
        }
        standing => {
            let message = format!("run {} was not interrupted; its state is: {standing}", run.id);
            return Err(Failure::new(Kind::Usage, message).hint(
                "repeat the original command to start over; `rrecover runs` lists all runs",
            ));
        }
    }
    run.invocation.ok_or_else(|| {
        let message = format!("the command of run {} cannot be read", run.id);
        Failure::new(Kind::Usage, message).hint("type the original command again")
    })
}

/// The newest interrupted run, unless the same was run again since.
fn open(runs: Vec<Run>) -> Option<Run> {
    let work = |run: &Run| {
        let call = run.invocation.clone().unwrap_or_default();
        (call.directory, call.inventories, call.playbooks)
    };
    let (mut newer, mut resumed) = (Vec::new(), Vec::new());
    // A run that the lock refused has not continued any earlier run.
    let kept_out = |run: &Run| {
        Standing::of(run) == Standing::Refused
            && run.state.as_ref().is_ok_and(|state| state.plan.is_none())
    };
    runs.into_iter().filter(|run| !kept_out(run)).find(|run| {
        let followed = newer.contains(&work(run)) || resumed.contains(&run.id);
        newer.push(work(run));
        resumed.extend(run.invocation.as_ref().and_then(|call| call.resumes.clone()));
        !followed && Standing::of(run) == Standing::Interrupted
    })
}

fn again(call: &Invocation, screen: &Screen) -> Failure {
    let arguments = call.arguments.get(1..).unwrap_or_default();
    let words: Vec<String> = arguments.iter().map(|word| quote(word)).collect();
    let command = format!("cd {} && rrecover {}", quote(&call.directory), words.join(" "));
    if arguments.iter().any(|word| word.contains(STRUCK_OUT)) {
        return Failure::new(
            Kind::Usage,
            format!(
                "run {} was given secrets on its command line, and secrets are not stored",
                call.run
            ),
        )
        .hint(format!("type the secrets again in place of `{STRUCK_OUT}`: `{command}`"));
    }
    screen.send(Event::Notice { message: format!("resuming run {}: {command}", call.run) });
    let error = replace_process(arguments, &call.directory, Some((RESUMES, &call.run)));
    Failure::new(Kind::Usage, format!("cannot start `{command}`")).cause(error)
}

/// Starts this command again with a time as one argument, if it was typed without quotes. Otherwise `--at 10 minutes
/// ago` would mean revision 10.
pub(super) fn join_time() {
    let words: Result<Vec<String>, _> =
        std::env::args_os().skip(1).map(OsString::into_string).collect();
    if let Some(words) = words.ok().and_then(with_time_joined) {
        // If that fails, the extra words are refused as arguments.
        let _ = replace_process(&words, ".", None);
    }
}

/// Joins the most words after `--at` or `--since` that are a time together; `None` if no two are.
fn with_time_joined(mut words: Vec<String>) -> Option<Vec<String>> {
    let mut own = words.iter().take_while(|word| *word != "--");
    let start = own.position(|word| word == "--at" || word == "--since")? + 1;
    let (end, time) = (start + 2..=words.len().min(start + 5)).rev().find_map(|end| {
        let time = words[start..end].join(" ");
        rrecover_backup::time(&time).is_ok().then_some((end, time))
    })?;
    words.splice(start..end, [time]);
    Some(words)
}

/// Starts this command again with an exact `time` (milliseconds since 1970), if the option has one such as `10 minutes
/// ago`. `resume` and the commands in hints repeat the command line later, and must get the same moment.
pub(super) fn pin_time(option: &str, time: Option<i64>) -> Result<(), Failure> {
    let words: Vec<String> = std::env::args().collect();
    let typed = crate::cli::typed::values(&super::Cli::command(), &words, option).concat();
    let Some(time) =
        time.filter(|_| !typed.is_empty() && typed.parse::<jiff::Timestamp>().is_err())
    else {
        return Ok(());
    };
    let (option, time) = (format!("--{option}"), exact_time(time));
    let pinned = |pair: &[String]| match &*pair[1] {
        _ if pair[0] == option => time.clone(),
        word if word.starts_with(&format!("{option}=")) => format!("{option}={time}"),
        word => word.to_owned(),
    };
    let error = replace_process(&words.windows(2).map(pinned).collect::<Vec<_>>(), ".", None);
    Err(Failure::new(Kind::Usage, "cannot start again with the exact time").cause(error))
}

/// Replaces this process by rrecover with these arguments and perhaps one more environment variable. Returns only on failure.
pub(super) fn replace_process(
    arguments: &[String],
    directory: &str,
    variable: Option<(&str, &str)>,
) -> std::io::Error {
    match std::env::current_exe() {
        Ok(program) => {
            Command::new(program).args(arguments).envs(variable).current_dir(directory).exec()
        }
        Err(error) => error,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rrecover_playbook::journal::{Journal, Record, list};

    /// A run of this playbook, ended with that code or killed.
    fn run(root: &Path, id: u8, playbook: &str, code: Option<u8>) {
        let invocation = Invocation {
            run: format!("01JD00000000000000000000{id:02}"),
            playbooks: vec![playbook.to_owned()],
            ..Invocation::default()
        };
        let journal = Journal::create(root, &invocation, std::sync::Arc::default()).unwrap();
        if let Some(exit_code) = code {
            journal.append(Record::RunFinished { stats: [].into(), exit_code }).unwrap();
        }
    }

    #[test]
    fn a_time_without_quotes_is_one_argument() {
        for (typed, expected) in [
            ("play --at 10 minutes ago restore", Some("play|--at|10 minutes ago|restore")),
            ("log --since yesterday 14:00 -n shop", Some("log|--since|yesterday 14:00|-n|shop")),
            ("play --at 2026-03-01 14:05", Some("play|--at|2026-03-01 14:05")),
            ("play --at 10 restore", None),
            ("play --at 17:17 -v", None),
            ("play --at", None),
            ("exec all -- job --at 10 minutes ago", None),
        ] {
            let joined = with_time_joined(typed.split(' ').map(str::to_owned).collect());
            assert_eq!(joined.map(|words| words.join("|")).as_deref(), expected, "{typed}");
        }
    }

    #[test]
    fn the_newest_interrupted_run_is_resumed_unless_it_was_run_again() {
        let root = tempfile::tempdir().unwrap();
        let found = || open(list(root.path()).unwrap()).map(|run| run.id[24..].to_owned());
        run(root.path(), 1, "scale", None);
        run(root.path(), 2, "recover", Some(5));
        assert_eq!(found().unwrap(), "02");
        run(root.path(), 3, "recover", Some(0));
        assert_eq!(found().unwrap(), "01", "another one's success does not count");
        run(root.path(), 4, "scale", Some(3));
        assert_eq!(found().unwrap(), "01", "it was refused before it began");
        run(root.path(), 5, "scale", Some(2));
        assert_eq!(found(), None);
    }
}
