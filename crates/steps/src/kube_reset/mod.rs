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
mod removal;

use super::args::whole_number;
use super::host_script::{HostScript, run_directory};
use super::{Args, Context, Module, ModuleError, Outcome, Parameter};
use async_trait::async_trait;
use identity::{Claim, Identity};
use removal::texts;
use rrecover_clients::etcdctl;
use rrecover_clients::kube_layout::{inspect, kube_layout, script_of};
use rrecover_clients::kubectl::node_name;
use rrecover_probe::parts::{Inspector, Remain};
use rrecover_shell::CONTAINERS;
use rrecover_ssh::Input;
use rrecover_state::layout::KubeLayout;
use std::mem::discriminant;
use std::time::Duration;

pub(super) struct KubeReset;

const RESET: &str = include_str!("reset.sh");

/// Finds the remains of one kind.
type Step = fn(&Inspector<'_>) -> Vec<Remain>;

/// Returns the steps in order: stop the kubelet before its containers, and the containers before unmounting; unmount
/// before deleting. The files that identify the node are moved last.
fn steps(with_rules: bool) -> [Step; 7] {
    [
        |host| host.remaining_kubelet(),
        |host| host.remaining_containers(),
        |host| host.remaining_mounts(),
        |host| host.remaining_state(),
        |host| host.remaining_network(),
        if with_rules { |host| host.remaining_rules() } else { |_| Vec::new() },
        |host| host.remaining_files(),
    ]
}

/// How often a step removes what has appeared in the meantime, such as the processes of removed containers.
const ROUNDS: usize = 4;

/// The timeout of one step in seconds. Each container gets a minute to stop, and several stop in parallel.
const DEADLINE: u64 = 300;

/// The maximum number of remains of one kind that a message lists; the rest are only counted.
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
        let steps = steps(args.boolean("flush_iptables", false)?);
        let todo = host.look(&steps).await?;
        if todo.is_empty() {
            return Ok(host.told("this host is not a node: no Kubernetes state remains", &[], &[]));
        }
        if context.check {
            return Ok(host.told(format!("would {}", summary(&todo)), &todo, &[]));
        }
        host.reset(&steps).await
    }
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
        let script = script_of(&layout)
            .set("kept", &kept)
            .set("limit", &(limit / 3).max(1).to_string())
            .then(CONTAINERS)
            .then(RESET);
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

    async fn look(&self, steps: &[Step]) -> Result<Vec<Remain>, ModuleError> {
        let read = |host: &Inspector<'_>| Vec::from_iter(steps.iter().flat_map(|step| step(host)));
        inspect(self.context, &self.layout, None, read).await
    }

    async fn reset(&self, steps: &[Step]) -> Result<Outcome, ModuleError> {
        let mut done = Vec::new();
        for step in steps.chunks(1) {
            let (mut left, mut tried, mut stderr) =
                (self.look(step).await?, Vec::new(), String::new());
            for _ in 0..ROUNDS {
                let new = Vec::from_iter(left.iter().filter(|it| !tried.contains(*it)).cloned());
                if new.is_empty() {
                    break;
                }
                let calls = Input::Bytes(removal::commands(&new).into());
                stderr +=
                    &self.script.output_with(self.context, calls, self.limit).await?.stderr_text();
                tried.extend(new);
                left = self.look(step).await?;
            }
            done.extend(tried.into_iter().filter(|it| !left.contains(it)));
            if !left.is_empty() {
                return Ok(self.incomplete(&done, &left, &stderr));
            }
        }
        Ok(self.told(format!("done: {}", summary(&done)), &done, &[]))
    }

    /// Builds the result of a failed reset: what was done, what is left, and the host's last error line.
    fn incomplete(&self, done: &[Remain], left: &[Remain], stderr: &str) -> Outcome {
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
    fn told(&self, msg: impl Into<String>, done: &[Remain], left: &[Remain]) -> Outcome {
        Outcome { changed: !done.is_empty(), ..Outcome::default() }
            .saying(msg)
            .with("steps", texts(done))
            .with("remains", texts(left))
            .with("kept", self.kept.clone())
    }
}

/// Lists a few remains of each kind, so that a hundred containers do not hide the others.
fn summary(remains: &[Remain]) -> String {
    let mut parts = Vec::new();
    for kind in remains.chunk_by(|a, b| discriminant(a) == discriminant(b)) {
        parts.extend(texts(kind).into_iter().take(NAMED));
        if kind.len() > NAMED {
            parts.push(format!("{} more of the same kind", kind.len() - NAMED));
        }
    }
    parts.join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn many_things_of_one_kind_are_counted() {
        let mut remains = vec![Remain::RunningKubelet];
        remains.extend((0..5).map(|n| Remain::Mount(format!("/m{n}"))));
        remains.push(Remain::Files { path: "/etc/kubernetes".into(), stays: false });
        assert_eq!(
            summary(&remains),
            "stop the kubelet, unmount /m0, unmount /m1, unmount /m2, 2 more of the same kind, \
             move /etc/kubernetes aside"
        );
    }
}
