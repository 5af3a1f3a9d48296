//! `kube_reset`: removes a Kubernetes node's containers, state and configuration from a host.
//!
//! Files that the cluster cannot recreate (certificates, kubeconfigs, manifests, CNI and proxy configuration) are moved
//! into the run's directory, never deleted. etcd's data, and the configuration and certificates of an external etcd,
//! are left to the `etcd_` modules. The kubelet's unit and drop-ins stay: they belong to the installation, and a later
//! join uses them.
//!
//! The host is checked before and after each step of the reset. If a step leaves anything behind, the reset fails and
//! later steps are not started. Running the module again continues from the failed step.

mod identity;
#[cfg(test)]
#[cfg(feature = "test-hosts")]
mod network_tests;

use super::args::whole_number;
use super::host_script::{HostScript, run_directory};
use super::{Args, Context, Module, ModuleError, Outcome, Parameter, SYNC_DISKS};
use async_trait::async_trait;
use identity::{Claim, Identity};
use rrecover_clients::etcdctl;
use rrecover_clients::kube_layout::{inspect, kube_layout, script_of};
use rrecover_clients::kubectl::node_name;
use rrecover_ssh::Input;
use rrecover_state::layout::KubeLayout;
use std::time::Duration;

pub(super) struct KubeReset;

const RESET: &str = include_str!("reset.sh");

/// The steps in order: stop the kubelet before its containers, and the containers before unmounting; unmount before
/// deleting. The files that identify the node are moved last.
const STEPS: &[&str] = &["kubelet", "containers", "mounts", "state", "network", "rules", "files"];

/// The timeout of one step in seconds. Each container gets a minute to stop, and several stop in parallel.
const DEADLINE: u64 = 300;

/// The maximum number of items per step that a message lists; the rest are only counted.
const NAMED: usize = 3;

const PARAMETERS: &[Parameter] = &[
    Parameter::required("node"),
    Parameter::optional("stacked_etcd_removed"),
    Parameter::optional("flush_iptables"),
    Parameter::optional("kube_config_dir"),
    Parameter::optional("manifest_dir"),
    Parameter::optional("deadline"),
    Parameter::optional("remote_dir"),
    etcdctl::BIN_DIR,
];

#[async_trait]
impl Module for KubeReset {
    signature!("kube_reset", PARAMETERS);

    fn preview(&self, args: &Args) -> Vec<String> {
        let node = args.text("node").ok().flatten().unwrap_or_default();
        let reset = "systemctl disable --now kubelet; remove the node's containers, mounts and network; move \
                     the configuration aside";
        vec![
            format!("check that the kubelet's certificate is for system:node:{node}"),
            reset.into(),
        ]
    }

    async fn run(&self, context: &Context, args: &Args) -> Result<Outcome, ModuleError> {
        let host = Host::read(context, args).await?;
        host.prove(args).await?;
        let todo = host.look().await?;
        if todo.is_empty() {
            return Ok(host.told("this host is not a node: no Kubernetes state remains", &[], &[]));
        }
        if context.check {
            return Ok(host.told(format!("would {}", summary(&todo)), &todo, &[]));
        }
        host.reset().await
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
struct Item {
    step: String,
    text: String,
}

struct Host<'a> {
    context: &'a Context,
    layout: Box<KubeLayout>,
    /// The directory to which the node's certificates and configuration are moved, instead of being deleted.
    kept: String,
    script: HostScript,
    limit: Duration,
}

impl<'a> Host<'a> {
    async fn read(context: &'a Context, args: &Args) -> Result<Self, ModuleError> {
        let layout = kube_layout(context, args).await?;
        let kept = format!("{}/reset", run_directory(context, args)?);
        let inside = |path: &str, of: &str| format!("{path}/").starts_with(&format!("{of}/"));
        for path in [&layout.config_dir, &layout.manifest_dir] {
            if inside(&kept, path) || inside(path, &kept) || path.matches('/').count() < 2 {
                return Err(super::args::wrong(
                    "kube_config_dir",
                    format!("must be a directory that only Kubernetes uses, not `{path}`"),
                ));
            }
        }
        let limit = whole_number(args, "deadline")?.unwrap_or(DEADLINE);
        let flush = args.boolean("flush_iptables", false)?;
        let script = script_of(&layout)
            .set("kept", &kept)
            .set("limit", &(limit / 3).max(1).to_string())
            .set("flush", if flush { "yes" } else { "no" });
        let limit = Duration::from_secs(limit);
        Ok(Self { context, layout, kept, script, limit })
    }

    /// Refuses unless the host is the node named in the task.
    async fn prove(&self, args: &Args) -> Result<(), ModuleError> {
        let node = node_name("node", &args.required_text("node")?)?;
        let identity =
            inspect(self.context, &self.layout, None, |it| Identity::of(it, &self.layout));
        identity.await?.prove(Claim {
            host: self.context.connection.host(),
            node: &node,
            config_dir: &self.layout.config_dir,
            stacked_etcd_removed: args.boolean("stacked_etcd_removed", false)?,
        })
    }

    async fn look(&self) -> Result<Vec<Item>, ModuleError> {
        let (text, _) = self.script("look").await?;
        Ok(text.lines().filter_map(|line| item(line.split_once('\t')?)).collect())
    }

    async fn reset(&self) -> Result<Outcome, ModuleError> {
        let mut done = Vec::new();
        for step in STEPS {
            let (text, stderr) = self.script(&format!("step {step}")).await?;
            let lines = |mark: &str| -> Vec<Item> {
                let lines = text.lines().filter_map(|line| line.split_once('\t'));
                let lines = lines.filter(|(found, _)| *found == mark);
                lines.filter_map(|(_, text)| item((*step, text))).collect()
            };
            let left = lines("left");
            let did = lines("did");
            done.extend(did.into_iter().filter(|item| !left.contains(item)));
            if !left.is_empty() {
                return Ok(self.incomplete(&done, &left, &stderr));
            }
        }
        Ok(self.told(format!("done: {}", summary(&done)), &done, &[]))
    }

    /// Builds the result of a failed reset: what was done, what is left, and the host's last error line.
    fn incomplete(&self, done: &[Item], left: &[Item], stderr: &str) -> Outcome {
        let mut msg = format!("`{}`: could not {}", self.context.connection.host(), summary(left));
        let said: Vec<&str> = stderr.lines().filter(|line| !line.trim().is_empty()).collect();
        if let Some(last) = said.last() {
            msg.push_str(&format!(" ({})", last.trim()));
        }
        if done.is_empty() {
            msg.push_str("; nothing was changed");
        } else {
            msg.push_str(&format!("; already done: {}", summary(done)));
        }
        msg.push_str("; later steps were not started: fix the cause, then run again");
        let outcome = self.told(msg, done, left);
        Outcome { failed: true, stderr: stderr.to_owned(), ..outcome }
    }

    /// Builds the result, which counts as changed if `done` is not empty, also in check mode.
    fn told(&self, msg: impl Into<String>, done: &[Item], left: &[Item]) -> Outcome {
        let texts = |items: &[Item]| items.iter().map(|it| it.text.clone()).collect::<Vec<_>>();
        Outcome { changed: !done.is_empty(), ..Outcome::default() }
            .saying(msg)
            .with("steps", texts(done))
            .with("remains", texts(left))
            .with("kept", self.kept.clone())
    }

    /// Runs `reset.sh` followed by the shell command `part`, and returns stdout and stderr.
    async fn script(&self, part: &str) -> Result<(String, String), ModuleError> {
        let script = self.script.clone().then(SYNC_DISKS).then(RESET).then(part);
        let output = script.output_with(self.context, Input::Empty, self.limit).await?;
        // The shell itself failed, so its output may be incomplete.
        if !output.success() {
            return Err(ModuleError::Command {
                what: "resetting the node".to_owned(),
                command: part.to_owned(),
                rc: output.rc,
                stderr: output.stderr_text(),
            });
        }
        Ok((output.stdout_text(), output.stderr_text()))
    }
}

fn item((step, text): (&str, &str)) -> Option<Item> {
    STEPS.contains(&step).then(|| Item { step: step.to_owned(), text: text.to_owned() })
}

/// Lists a few items of each step, so that a hundred containers do not hide the other steps.
fn summary(items: &[Item]) -> String {
    let mut parts = Vec::new();
    for step in STEPS {
        let of: Vec<&str> =
            items.iter().filter(|item| item.step == *step).map(|item| item.text.as_str()).collect();
        parts.extend(of.iter().take(NAMED).map(ToString::to_string));
        if of.len() > NAMED {
            parts.push(format!("{} more of the same kind", of.len() - NAMED));
        }
    }
    parts.join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn many_things_of_one_step_are_counted() {
        let of = |step, text: &str| item((step, text)).unwrap();
        let mut items = vec![of("kubelet", "stop the kubelet")];
        items.extend((0..5).map(|n| of("containers", &format!("remove c{n} (ctr)"))));
        items.push(of("files", "move /etc/kubernetes to /x"));
        assert_eq!(
            summary(&items),
            "stop the kubelet, remove c0 (ctr), remove c1 (ctr), remove c2 (ctr), 2 more of the same kind, \
             move /etc/kubernetes to /x"
        );
        assert_eq!(item(("nothing", "x")), None);
    }
}
