//! Parses and runs the command line. Each subcommand has its own file, and options are spelled as in
//! `ansible-playbook` where they mean the same. The exit codes are those of [`Kind`].

#[cfg(test)]
mod advised;
mod backup;
mod completion;
mod configuration;
mod diagnose;
mod discover;
#[cfg(test)]
mod documented;
mod exec;
mod files;
mod inventory;
mod inventory_change;
mod lab;
mod manual;
mod meta;
mod misplaced;
mod opening;
mod options;
mod plan;
mod play;
mod playbook_help;
mod playbooks;
mod resume;
mod runs;
mod screen;
mod state;
mod typed;
mod undo;

use clap::{CommandFactory, FromArgMatches, Parser, Subcommand};
use options::OutputForm;
use rrecover_base::error::{Failure, Kind};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use screen::Screen;
use std::io::IsTerminal;
use std::process::ExitCode;

/// Brings a broken Kubernetes control plane back, over SSH, from the inventory it was built from.
///
/// Exit codes: 0 done (for `diagnose`: there is a result, whatever it says); 1 usage or load error (nothing was
/// contacted); 2 a host failed; 3 refused by a safety rule or by you, or a snapshot cannot be used (nothing was
/// changed); 4 a host was unreachable (for `diagnose`: all were); 5 interrupted: `rrecover resume` continues, if
/// anything was started; 6 not verified: the cluster does not match the plan, or a backup's restore could not be
/// tested; 10 warning, 11 critical, 12 unknown (only `diagnose --exit-code`).
#[derive(Debug, Parser)]
#[command(name = "rrecover", version, max_term_width = 100)]
pub(crate) struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Run a playbook: check the cluster, show the plan, ask before stopping or removing anything, change, verify.
    Play(play::PlayArgs),
    /// Show what a playbook would do, with the exact commands; change nothing.
    Plan(plan::PlanArgs),
    /// Show what is broken and what to do next; change nothing.
    Diagnose(diagnose::DiagnoseArgs),
    /// Back up etcd and the control plane's files, off the cluster.
    Backup(backup::BackupArgs),
    /// Run a command, or one module, on some hosts.
    Exec(exec::ExecArgs),
    /// Continue an interrupted run.
    Resume(resume::ResumeArgs),
    /// Restore the etcd data or the files that a run replaced.
    Undo(undo::UndoArgs),
    /// Show past runs, or remove the files they left on hosts.
    Runs(runs::RunsArgs),
    /// Show, change or discover the inventory.
    Inventory(inventory::Args),
    /// List, print or export the built-in playbooks.
    Playbooks(playbooks::PlaybooksArgs),
    /// Run a throw-away cluster of real hosts on this machine, to practise on.
    Lab(lab::LabArgs),
    /// Print the completion script for a shell.
    Completions(meta::CompletionsArgs),
    /// Print the manual page of rrecover, of a command or of a playbook: `rrecover man remove-node`.
    Man(meta::ManArgs),
}

/// Runs the command line of this process. `--version` prints `version` after the name.
pub(crate) fn main(version: &'static str) -> ExitCode {
    let screen = Screen::new(OutputForm::Human, 0);
    if let Ok(line) = std::env::var(completion::LINE)
        && std::env::args_os().len() == 1
    {
        screen.result(&completion::complete(Cli::command(), &line));
        return ExitCode::SUCCESS;
    }
    find_home();
    resume::join_time();
    let matches = Cli::command().version(version).try_get_matches();
    let cli = match matches.and_then(|matches| Cli::from_arg_matches(&matches)) {
        Ok(cli) => cli,
        Err(error) => return usage(&error, &screen),
    };
    typed::remember(Cli::command(), std::env::args_os());
    show_progress();
    allow_many_connections();
    let work = async { run(cli.command, &screen).await.unwrap_or_else(|it| screen.fail(&it)) };
    rrecover_ssh::block_on(Box::pin(work).as_mut()).unwrap_or_else(|error| {
        screen.fail(&Failure::new(Kind::Usage, "cannot start the async runtime").cause(error))
    })
}

/// Starts again with `HOME` from the password database if it is not set, as under systemd without `User=`. SSH's files,
/// the store's credentials, journals and keys are all found through it, also by the commands that this one starts.
fn find_home() {
    let is_set = std::env::var_os("HOME").is_some_and(|home| !home.is_empty());
    let home = std::env::home_dir().filter(|home| !is_set && home.is_absolute());
    let arguments: Result<Vec<String>, _> =
        std::env::args_os().skip(1).map(std::ffi::OsString::into_string).collect();
    if let (Some(home), Ok(arguments)) = (home.as_ref().and_then(|home| home.to_str()), arguments) {
        // If that fails, whatever needs the directory says so.
        let _ = resume::replace_process(&arguments, ".", Some(("HOME", home)));
    }
}

/// Raises the open-file limit, often 1,024. Each host takes one file, and hosts beyond it would seem unreachable.
fn allow_many_connections() {
    let limit = getrlimit(Resource::Nofile);
    // Raising the soft limit to the hard limit is always allowed.
    let _ = setrlimit(Resource::Nofile, Rlimit { current: limit.maximum, ..limit });
}

/// The default log filter; `RRECOVER_LOG` overrides it.
const SHOWN: &str = "rrecover_lab=info,rrecover::cli=warn,rrecover_recovery=warn";

/// Sends log messages, such as the lab's progress, to stderr; `RRECOVER_LOG` selects other targets.
fn show_progress() {
    let targets = std::env::var("RRECOVER_LOG").unwrap_or_else(|_| SHOWN.to_owned());
    let filter = tracing_subscriber::EnvFilter::try_new(targets)
        .unwrap_or_else(|_| tracing_subscriber::EnvFilter::new(SHOWN));
    // Only a second subscriber could fail, and there is none.
    let _ = tracing_subscriber::fmt()
        .with_env_filter(filter)
        .with_writer(|| screen::Log)
        .without_time()
        .with_target(false)
        .with_level(false)
        .try_init();
}

/// Prints help or the version and returns success; anything else is a usage error.
fn usage(error: &clap::Error, screen: &Screen) -> ExitCode {
    let words: Vec<String> = std::env::args().collect();
    if let Some(help) = playbook_help::requested(error, &words) {
        screen.page(&help);
        return ExitCode::SUCCESS;
    }
    let meant = playbooks::meant(error, &words).or_else(|| misplaced::meant(error, &words));
    if let Some(failure) = meant {
        return screen.fail(&failure);
    }
    // A closed pipe is no reason to complain.
    let _ = error.print();
    if error.use_stderr() { ExitCode::from(Kind::Usage.exit_code()) } else { ExitCode::SUCCESS }
}

async fn run(command: Command, screen: &Screen) -> Result<ExitCode, Failure> {
    let text = match command {
        Command::Play(args) => return play::run(args).await,
        Command::Plan(args) => return Box::pin(plan::run(args)).await,
        Command::Diagnose(args) => return Box::pin(diagnose::run(args)).await,
        Command::Backup(args) => return Box::pin(backup::run(args)).await,
        Command::Exec(args) => return exec::run(args).await,
        Command::Resume(args) => return Err(resume::run(&args, screen).await),
        Command::Undo(args) => return Box::pin(undo::run(args)).await,
        Command::Runs(args) if args.is_json() => runs::run(&args).await?,
        Command::Runs(args) => {
            screen.page(&runs::run(&args).await?);
            return Ok(ExitCode::SUCCESS);
        }
        Command::Inventory(args) => match args.discover() {
            Some(args) => Box::pin(discover::run(args)).await?,
            None => inventory::run(&args)?,
        },
        Command::Playbooks(args) => {
            let mut text = Vec::new();
            args.run(&mut text)?;
            let text = String::from_utf8_lossy(&text).into_owned();
            if args.is_list() {
                screen.page(&text);
            } else {
                screen.result(&text);
            }
            if let Some(hint) = args.hint() {
                screen.talk(&hint);
            }
            return Ok(ExitCode::SUCCESS);
        }
        Command::Lab(args) => lab::run(args).await?,
        Command::Completions(args) => meta::completions(&args, &mut Cli::command()),
        Command::Man(args) => {
            if let Some(summary) = meta::install(&args, Cli::command())? {
                screen.result(&summary);
                return Ok(ExitCode::SUCCESS);
            }
            let page = meta::page(&args, Cli::command())?;
            if std::io::stdout().is_terminal() {
                if !meta::read_with_man(&page) {
                    screen.page(&meta::help(&args, Cli::command())?);
                }
                return Ok(ExitCode::SUCCESS);
            }
            page
        }
    };
    screen.result(&text);
    Ok(ExitCode::SUCCESS)
}
