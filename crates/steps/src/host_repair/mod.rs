//! `host_repair`: makes one repair of a host's units or files, and keeps what `rrecover undo` needs to revert it.

mod content;
mod database;
mod flags;
mod images;
mod node;
mod regenerate;
mod restore;
#[cfg(test)]
mod tests;

pub use content::provide_contents;

use super::args::wrong;
use super::host_script::{HostScript, absolute, run_directory};
use super::{Args, Context, Module, ModuleError, Outcome, Parameter};
use crate::container_images::ContainerImages;
use crate::restore_files::RUNTIME;
use async_trait::async_trait;
use rrecover_base::quote;
use rrecover_clients::kubectl::{self, Answer, Kubectl};
use rrecover_ssh::Input;
use rrecover_state::kube::last_ran::digest;
use rrecover_state::repair::{RepairAction, Source};
use serde_json::{Value, json};

pub(super) struct HostRepair;

const PARAMETERS: &[Parameter] = &[
    Parameter::required("fix"),
    Parameter::optional("remote_dir"),
    kubectl::KUBECONFIG,
    kubectl::PORT,
    kubectl::BIN_DIR,
];

#[async_trait]
impl Module for HostRepair {
    signature!("host_repair", PARAMETERS);

    fn preview(&self, args: &Args) -> Vec<String> {
        fix(args).iter().map(command).collect()
    }

    async fn run(&self, context: &Context, args: &Args) -> Result<Outcome, ModuleError> {
        let (task, fix) = (Task { context, args }, fix(args)?);
        let script = match &fix {
            RepairAction::SetFlags { path, flags } => return flags::set(task, path, flags).await,
            RepairAction::RemoveFlag { paths, flag } => {
                return flags::remove(task, paths, flag).await;
            }
            RepairAction::Restore { path, source } => {
                return restore::restore(task, &absolute("fix", path)?, source).await;
            }
            RepairAction::Share { path, from, .. } => {
                return restore::restore(task, &absolute("fix", path)?, &Source::copy(from, path))
                    .await;
            }
            RepairAction::Write { path, sha256, permissions } => {
                return content::write(task, &absolute("fix", path)?, sha256, permissions).await;
            }
            RepairAction::Image { image, from } => {
                return task
                    .delegate(&ContainerImages, json!({"from": from, "images": [image]}))
                    .await;
            }
            RepairAction::Images { images, peers } => {
                return images::copy(task, images, peers).await;
            }
            RepairAction::SavedImages { archive } => {
                return task.delegate(&ContainerImages, json!({"archive": archive})).await;
            }
            _ if context.check => {
                return Ok(Outcome::changed(format!("would run: {}", command(&fix))));
            }
            RepairAction::Database { path, archive, unit } => {
                return database::restore(task, &absolute("fix", path)?, archive, unit).await;
            }
            RepairAction::Undelete { path, from } => {
                return database::undelete(task, &absolute("fix", path)?, from).await;
            }
            RepairAction::Revert { of } => match &**of {
                RepairAction::Database { path, unit, .. } => {
                    return database::put_back(task, &absolute("fix", path)?, unit).await;
                }
                _ => script(&fix)?,
            },
            RepairAction::IgnoreWebhook { object, webhook } => {
                return ignore_webhook(task, object, webhook).await;
            }
            RepairAction::Bind { names, kubeconfig } => {
                return node::bind(task, names, kubeconfig).await;
            }
            RepairAction::Role { node, taint } => return node::role(task, node, *taint).await,
            RepairAction::Reset { node, data_dir } => {
                return node::reset(task, node, data_dir).await;
            }
            _ => script(&fix)?,
        };
        task.script()?.then(&script).run(context, "repairing the host", &command(&fix)).await?;
        Ok(Outcome::changed(command(&fix)))
    }
}

/// Returns the calls of `keep.sh` that make a repair; none for one that only restarts, or that is no script.
fn script(fix: &RepairAction) -> Result<String, ModuleError> {
    Ok(match fix {
        RepairAction::Start { unit } => format!("enable_unit {}", quote(unit)),
        RepairAction::Unmask { unit } => format!("unmask {0}; enable_unit {0}", quote(unit)),
        RepairAction::Stop { unit } => format!("disable_unit {}", quote(unit)),
        RepairAction::Directory { path } => {
            format!("keep {0}/; mkdir -p -m 0755 -- {0}", quote(&absolute("fix", path)?))
        }
        RepairAction::UseManifest { path, from, aside } => {
            let paths =
                [path, from].into_iter().chain(aside).map(|it| Ok(quote(&absolute("fix", it)?)));
            format!("use_manifest {}", paths.collect::<Result<Vec<_>, ModuleError>>()?.join(" "))
        }
        RepairAction::ClearRuntime { root, state, unit, .. } => {
            let (root, state) = (absolute("fix", root)?, absolute("fix", state)?);
            format!("{RUNTIME}clear_runtime {} {} {}", quote(unit), quote(&state), quote(&root))
        }
        RepairAction::Revert { .. } => "revert".to_owned(),
        RepairAction::SetServer { path, url } => {
            format!("keep {0}; set_server {0} {1}", quote(&absolute("fix", path)?), quote(url))
        }
        RepairAction::SwapOff => "swap_off".to_owned(),
        RepairAction::MoveAside { path } => {
            format!("keep {0}; rm -f -- {0}", quote(&absolute("fix", path)?))
        }
        RepairAction::Permissions { path, owner } => {
            format!(
                "permit {} {}",
                quote(&absolute("fix", path)?),
                quote(owner.as_deref().unwrap_or_default())
            )
        }
        _ => String::new(),
    })
}

fn fix(args: &Args) -> Result<RepairAction, ModuleError> {
    let given = args.0.get("fix").cloned().unwrap_or_default();
    serde_json::from_value(given).map_err(|error| {
        wrong("fix", format!("must be the `fix` of an item of `cluster.repairs`: {error}"))
    })
}

/// Returns the essence of a repair as a command.
fn command(fix: &RepairAction) -> String {
    match fix {
        RepairAction::Start { unit } => format!("systemctl enable {unit}"),
        RepairAction::Unmask { unit } => format!("systemctl unmask {unit}"),
        RepairAction::Stop { unit } => format!("systemctl disable --now {unit}"),
        RepairAction::Directory { path } => format!("mkdir {path}"),
        RepairAction::Database { path, .. } => format!("mv {path}.new {path}"),
        RepairAction::Undelete { path, from } => format!("cp {} {path}", from.database),
        RepairAction::Restart { name } => format!("restart {name}"),
        RepairAction::Role { node, .. } => format!("kubectl label node {node}"),
        RepairAction::Reset { data_dir, .. } => {
            format!("stop the node; move {data_dir} and its configuration aside")
        }
        RepairAction::Revert { of } => format!("roll back: {}", command(of)),
        RepairAction::SwapOff => "swapoff -a".to_owned(),
        RepairAction::MoveAside { path } => format!("mv {path} /var/lib/rrecover/RUN/replaced/"),
        RepairAction::Permissions { path, owner: Some(owner) } => {
            format!("chown -R {owner} {path}")
        }
        RepairAction::Permissions { path, owner: None } => format!("chmod 0755 {path}"),
        RepairAction::UseManifest { path, from, aside } if path == from => {
            format!("mv {} /var/lib/rrecover/RUN/replaced/", aside.join(" "))
        }
        RepairAction::UseManifest { path, from, .. } => format!("mv {from} {path}"),
        RepairAction::Write { path, .. } => format!("write {path}"),
        RepairAction::SetFlags { path, .. } | RepairAction::SetServer { path, .. } => {
            format!("edit {path}")
        }
        RepairAction::Bind { names, .. } => {
            format!("kubectl create clusterrolebinding {}", names.join(", "))
        }
        RepairAction::RemoveFlag { flag, .. } => format!("remove --{flag}"),
        RepairAction::Restore { source: Source::Host { host, path, .. }, .. }
        | RepairAction::Share { from: host, path, .. } => {
            format!("copy {path} from `{host}`")
        }
        RepairAction::Restore { path, source: Source::Archive(_) } => format!("tar -x {path}"),
        RepairAction::Restore { source: Source::Kubeadm(how), .. } => {
            format!("kubeadm init phase {}", how.phase)
        }
        RepairAction::Image { from, .. } => {
            format!("ctr images export (on `{from}`) | ctr images import")
        }
        RepairAction::Images { peers, .. } => {
            format!("ctr images export (on `{}`) | ctr images import", peers.join("`, `"))
        }
        RepairAction::ClearRuntime { root, .. } => {
            format!("mv {root}/io.containerd.* {root}/rrecover-RUN/")
        }
        RepairAction::SavedImages { .. } => "ctr images import".to_owned(),
        RepairAction::IgnoreWebhook { object, .. } => format!("kubectl patch {object}"),
    }
}

#[derive(Clone, Copy)]
struct Task<'a> {
    context: &'a Context,
    args: &'a Args,
}

impl Task<'_> {
    /// Returns a script that has the functions of `keep.sh`.
    fn script(self) -> Result<HostScript, ModuleError> {
        let script =
            HostScript::default().set("directory", &run_directory(self.context, self.args)?);
        let fix = match fix(self.args)? {
            RepairAction::Revert { of } => *of,
            fix => fix,
        };
        Ok(script
            .set("repair", &format!("{:.16}", digest(json!(fix).to_string())))
            .then(rrecover_shell::PREAMBLE)
            .then(include_str!("keep.sh")))
    }

    /// Saves a file before it is changed.
    async fn keep(self, path: &str) -> Result<(), ModuleError> {
        let script = self.script()?.then(&format!("keep {}", quote(path)));
        script.run(self.context, &format!("saving {path}"), "cp -a").await.map(drop)
    }

    /// Changes an object of the API.
    async fn kubectl(self, words: &[&str], object: &str) -> Result<(), ModuleError> {
        let output = Kubectl::new(self.context, self.args).await?.call(words, Input::Empty).await?;
        output
            .success()
            .then_some(())
            .ok_or_else(|| Answer::of(&output).error(&format!("cannot change {object}")))
    }

    /// Runs another step in this task's place.
    async fn delegate(self, step: &dyn Module, args: Value) -> Result<Outcome, ModuleError> {
        let mut args = args.as_object().cloned().unwrap_or_default();
        args.extend(self.args.0.get("remote_dir").map(|it| ("remote_dir".to_owned(), it.clone())));
        step.run(self.context, &Args(args)).await
    }
}

/// The API server never calls a webhook for a change to webhook configurations, so this write is admitted.
async fn ignore_webhook(
    task: Task<'_>,
    object: &str,
    webhook: &str,
) -> Result<Outcome, ModuleError> {
    let patch = json!({"webhooks": [{"name": webhook, "failurePolicy": "Ignore"}]}).to_string();
    task.kubectl(&["patch", "--patch", &patch, "--", object], object).await?;
    Ok(Outcome::changed(format!("{webhook} has `failurePolicy: Ignore`")))
}
