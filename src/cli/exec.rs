//! `rrecover exec`: runs one module on the matching hosts, like `ansible PATTERN -m MODULE -a ARGS`.

use crate::cli::opening::Opening;
use crate::cli::options::{OutputForm, Selection, TargetOptions};
use crate::cli::screen::Screen;
use clap::Args;
use rrecover_base::error::{Failure, Kind};
use rrecover_base::quote;
use rrecover_playbook::{plan, playbook};
use rrecover_recovery::RunOptions;
use serde_json::json;
use std::process::ExitCode;
use std::sync::Arc;

/// How messages name the place of a mistake.
const SOURCE: &str = "<command line>";

/// The arguments of `rrecover exec`.
#[derive(Debug, Args)]
pub(crate) struct ExecArgs {
    /// Hosts, groups or a pattern, such as `etcd:&kube_control_plane` or `kube_node[0]`.
    pattern: String,
    /// The module to run.
    #[arg(short, long, value_name = "MODULE", default_value = "shell")]
    module: String,
    /// The command line, or the module's `key=value` arguments, as one string.
    #[arg(short, long, value_name = "ARGUMENTS", conflicts_with = "words")]
    args: Option<String>,
    /// The same as `--args`, but as separate words after `--`.
    #[arg(last = true, value_name = "ARGUMENTS")]
    words: Vec<String>,
    #[command(flatten)]
    target: TargetOptions,
    /// Run only on the hosts that also match this pattern.
    #[arg(short, long, value_name = "PATTERN")]
    limit: Option<String>,
    /// Show what would change, and change nothing.
    #[arg(short = 'C', long)]
    check: bool,
    /// Show changes line by line.
    #[arg(short = 'D', long)]
    diff: bool,
    /// Output format.
    #[arg(long, short, value_enum, default_value = "human")]
    output: OutputForm,
}

/// Runs the module and exits as a play would.
pub(crate) async fn run(args: ExecArgs) -> Result<ExitCode, Failure> {
    let arguments = args.args.clone().unwrap_or_else(|| args.words.join(" "));
    if arguments.trim().is_empty() && ["shell", "command"].contains(&args.module.as_str()) {
        let example = format!("`rrecover exec {} -- uptime`", quote(&args.pattern));
        return Err(Failure::new(Kind::Usage, "no command given")
            .hint(format!("put the command after `--`, for example {example}")));
    }
    // Every JSON text is YAML: the loader checks it as it checks a file.
    let text = json!([{
        "name": "exec",
        "hosts": args.pattern.as_str(),
        "gather_facts": false,
        "tasks": [{ "name": args.module, args.module.as_str(): arguments }],
    }]);
    let opening = Opening::of(&args.target)?;
    let playbook = playbook::load_text(SOURCE, &text.to_string(), opening.means())?;
    let selection =
        Selection { limit: args.limit, ..Selection::of(format!("exec {}", args.module)) };
    let options = RunOptions { check: args.check, diff: args.diff, ..RunOptions::default() };
    let screen = Arc::new(Screen::of_results(args.output));
    let mut run = opening.run(vec![playbook], &args.target, &selection, options, screen)?;
    run.session.becomes_once = false;
    // A typed pattern must match, whereas a playbook's `hosts` may name a missing group.
    if !plan::is_local(&args.pattern) {
        run.session.inventory.select(&args.pattern)?;
    }
    run.play().await.map(ExitCode::from)
}
