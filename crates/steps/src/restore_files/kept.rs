//! `kept_files`: restores the saved copies of the files that earlier runs replaced on this host.

use super::{FROM_INPUT, RESTORE, RUNTIME, UNPACK, checking, outcome, settings};
use crate::host_script::HostScript;
use crate::{Args, Context, Module, ModuleError, Outcome, Parameter};
use async_trait::async_trait;
use rrecover_clients::etcdctl;
use rrecover_state::layout::{Layout, parent};
use rrecover_state::paths::EtcdPaths;

pub(crate) struct KeptFiles;

const PARAMETERS: &[Parameter] = &[Parameter::required("runs"), Parameter::optional("remote_dir")];

#[async_trait]
impl Module for KeptFiles {
    signature!("kept_files", PARAMETERS);

    fn preview(&self, args: &Args) -> Vec<String> {
        let runs = args.words("runs").unwrap_or_default();
        runs.iter().map(|run| format!("cp -a, from /var/lib/rrecover/{run}")).collect()
    }

    async fn run(&self, context: &Context, args: &Args) -> Result<Outcome, ModuleError> {
        let runs = args.words("runs")?;
        if let Some(other) = runs.iter().find(|run| ulid::Ulid::from_string(run).is_err()) {
            let reason = format!("must be run IDs, not `{other}`");
            return Err(ModuleError::Argument { name: "runs".to_owned(), reason });
        }
        let (layout, paths) =
            (etcdctl::layout(context, args).await?, etcdctl::paths(context, args)?);
        let script = script(settings(context, args)?, &layout, &paths, &runs);
        let output = script.run(context, "restoring the saved files", "cp -a").await?;
        Ok(outcome(&output.stdout_text(), context, &layout, ["restore", "restored"]))
    }
}

/// Returns a read-only script that prints `file PATH` for each file that `kept_files` would restore, and `before PATH`
/// for each restored file whose services still need a restart after an interrupted run. To refuse, the script exits
/// with code 3 and prints the reason and the remedy as the last lines of standard error.
pub fn kept_files_that_differ(layout: &Layout, paths: &EtcdPaths, runs: &[String]) -> String {
    script(checking().then("only='' except=''"), layout, paths, runs).text().to_owned()
}

fn script(settings: HostScript, layout: &Layout, paths: &EtcdPaths, runs: &[String]) -> HostScript {
    settings
        .set("runs", &runs.join(" "))
        .set("cert_dir", &layout.cert_dir)
        .set("env_file", &paths.env_file)
        .set("manifest_dir", parent(&layout.manifest(paths)))
        .then(&format!("restore() (\n{FROM_INPUT}\n{UNPACK}{RESTORE})"))
        .then(RUNTIME)
        .then(include_str!("kept.sh"))
}
