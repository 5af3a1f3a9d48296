//! Runs etcdctl on a host, for the steps that query and change etcd.

mod exit_watch;
mod view;

pub use exit_watch::ExitWatch;
pub use view::{View, has_peer, label};

use rrecover_base::quote;
use rrecover_playbook::modules::host_script::{HostScript, given, path_or};
use rrecover_playbook::modules::{Args, Context, ModuleError, Parameter};
use rrecover_probe::collector::{Answers, Asked, Collector};
use rrecover_probe::etcd_json::{self, JsonError, MemberList};
use rrecover_probe::member::{self, State};
use rrecover_probe::{self as probe, ProbeLimits};
use rrecover_ssh::Output;
use rrecover_state::layout::Layout;
use rrecover_state::paths::{Deployment, EtcdPaths, env_file};
use rrecover_state::status::Member;
use serde_json::Value;
use std::time::Duration;
use tokio::time::Instant;

/// Shell code that sets up etcdctl's environment. It runs after etcd is located on the host, before each command.
const CLIENT: &str = include_str!("client.sh");

/// The function `nobody_listens`.
pub const LISTENER: &str = include_str!("listener.sh");

/// etcd refuses a membership change until its peers have been connected for 5 s. This adds a second of margin, and is
/// how long one retry of a membership change lasts.
pub const UNHEALTHY: Duration = Duration::from_secs(6);

/// The longest pause between two polls.
pub const POLL: Duration = Duration::from_millis(500);

/// Sleeps between polls, longer as the wait since `begun` grows, so that a long wait does not keep the host busy.
pub async fn pause(begun: Instant) {
    tokio::time::sleep((begun.elapsed() / 8).clamp(POLL / 5, POLL)).await;
}

/// The client URL that is asked; the host's own by default.
pub const ENDPOINT: Parameter = Parameter::optional("endpoint");
/// The directory of the certificates.
pub const CERT_DIR: Parameter = Parameter::optional("cert_dir");
/// etcd's environment file, which sets the host's own client URL.
pub const ENV_FILE: Parameter = Parameter::optional("env_file");
/// The directory that is searched first for binaries.
pub const BIN_DIR: Parameter = Parameter::optional("bin_dir");

/// The kubelet's directory, where kubeadm's own etcd has its manifest.
pub const MANIFEST_DIR: Parameter = Parameter::optional("manifest_dir");

/// Whether the host's etcd is a static pod with kubeadm's manifest, which a new host does not show.
pub const STATIC_POD: Parameter = Parameter::optional("stacked");

/// Where Kubespray puts certificates.
pub const DEFAULT_CERT_DIR: &str = "/etc/ssl/etcd/ssl";
/// The systemd unit; by default, that of the etcd cluster being recovered.
pub const UNIT: Parameter = Parameter::optional("unit");

/// Where etcd is on the task's host: by its arguments, else by the host's variables.
pub fn paths(context: &Context, args: &Args) -> Result<EtcdPaths, ModuleError> {
    let kube = super::kube_layout::declared(context, args)?;
    let variable = context.templates.expression("etcd_deployment_type | default('')").ok();
    let variable = variable.and_then(|value| value.as_str().and_then(Deployment::named));
    let deployment = match given(args, STATIC_POD.name)? {
        Some(_) if args.boolean(STATIC_POD.name, false)? => Some(Deployment::Kubeadm),
        Some(_) if variable != Some(Deployment::Container) => Some(Deployment::Host),
        _ => variable,
    };
    let unit = unit(context);
    Ok(EtcdPaths {
        cert_dir: cert_dir(context, args)?,
        env_file: path_or(context, args, "env_file", "etcd_env_file", &env_file(&unit))?,
        bin_dir: kube.bin_dir.to_string(),
        unit: args.text("unit")?.unwrap_or(unit),
        manifest: format!("{}/etcd.yaml", kube.manifest_dir),
        pod_cert_dir: format!("{}/etcd", kube.kube_cert_dir),
        deployment,
        ..EtcdPaths::default()
    })
}

/// The systemd unit of the etcd cluster being recovered: a host may also run a second etcd.
fn unit(context: &Context) -> String {
    let named = context.templates.expression("etcd_unit | default('etcd')").ok();
    named.as_ref().and_then(Value::as_str).unwrap_or("etcd").to_owned()
}

/// A script that finds etcd on the task's host, whichever way it is run there.
pub async fn on_host(context: &Context, args: &Args) -> Result<HostScript, ModuleError> {
    script_of(&layout(context, args).await?, context, args)
}

/// Like `on_host`, for a layout that was already probed.
pub fn script_of(
    layout: &Layout,
    context: &Context,
    args: &Args,
) -> Result<HostScript, ModuleError> {
    let script =
        rrecover_shell::for_etcd(layout, &paths(context, args)?, context.connection.host());
    // A check writes nothing, not even a copy of the binaries in etcd's image.
    let supply = if context.check { "" } else { "supply_programs" };
    Ok(HostScript::default().then(&script).then(supply))
}

/// The layout of the task's host as it is now: earlier tasks may have changed what the run has probed.
pub async fn layout(context: &Context, args: &Args) -> Result<Layout, ModuleError> {
    let declared = paths(context, args)?;
    Ok(probe::layout(&*context.connection, context.run_as.clone(), &declared).await?)
}

/// Like [`layout`], and also returns what `reader` finds with it. See [`probe::with_layout`].
pub async fn with_layout<T>(
    context: &Context,
    args: &Args,
    topic: &'static str,
    reader: impl Fn(&Answers, &Layout) -> Asked<T>,
) -> Result<(Layout, T), ModuleError> {
    let declared = paths(context, args)?;
    Ok(probe::with_layout(&*context.connection, context.run_as.clone(), &declared, topic, reader)
        .await?)
}

/// Whether the etcd with this layout runs on the task's host.
pub async fn state(context: &Context, args: &Args, layout: &Layout) -> Result<State, ModuleError> {
    read(context, args, "state", |host| member::state(host, &layout.installation)).await
}

/// Returns the value of `reader` on the task's host. A later call with the same `topic` takes one round trip if nothing
/// has changed.
pub async fn read<T>(
    context: &Context,
    args: &Args,
    topic: &'static str,
    reader: impl Fn(&Answers) -> Asked<T>,
) -> Result<T, ModuleError> {
    let (limits, bin_dir) = (ProbeLimits::patient(), paths(context, args)?.bin_dir);
    let mut collector =
        Collector::new(&*context.connection, context.run_as.clone(), &limits, &bin_dir);
    Ok(Box::pin(collector.read(|host| host.as_last_time(topic, || reader(host)))).await?)
}

/// The directory of the host's certificates.
pub fn cert_dir(context: &Context, args: &Args) -> Result<String, ModuleError> {
    path_or(context, args, "cert_dir", "etcd_cert_dir", DEFAULT_CERT_DIR)
}

/// The client of one host, pointed at one endpoint.
pub struct Etcdctl<'a> {
    context: &'a Context,
    args: Args,
    client: HostScript,
}

impl<'a> Etcdctl<'a> {
    /// Creates a client from the task's arguments.
    pub async fn new(context: &'a Context, args: &Args) -> Result<Self, ModuleError> {
        Self::located(context, args, on_host(context, args).await?)
    }

    /// The same with the result of [`on_host`], so that the layout is not read again.
    pub fn located(
        context: &'a Context,
        args: &Args,
        on_host: HostScript,
    ) -> Result<Self, ModuleError> {
        let client =
            on_host.set("endpoint", &given(args, "endpoint")?.unwrap_or_default()).then(CLIENT);
        Ok(Self { context, args: args.clone(), client })
    }

    /// A script that may use the client.
    pub fn script(&self, body: &str) -> HostScript {
        self.client.clone().then(body)
    }

    /// One `etcdctl` command, whatever its exit code.
    pub async fn call(&self, words: &[&str]) -> Result<Output, ModuleError> {
        let words: Vec<String> = words.iter().map(|word| quote(word)).collect();
        self.script(&format!("client {}\n", words.join(" "))).output(self.context).await
    }

    /// The member list; `Err` holds etcd's refusal.
    pub async fn members(&self) -> Result<Result<MemberList, Answer>, ModuleError> {
        let output = self.call(&["member", "list", "-w", "json"]).await?;
        if !output.success() {
            return Ok(Err(Answer::of(&output)));
        }
        Ok(Ok(etcd_json::member_list(&output.stdout_text()).map_err(|error| unreadable(&error))?))
    }

    /// Returns the member list, or fails the step.
    pub async fn must_members(&self) -> Result<MemberList, ModuleError> {
        self.members().await?.map_err(|answer| answer.error("cannot list the members"))
    }

    /// Reads the member list, and probes the status and health of every member.
    pub async fn view(&self) -> Result<Result<View, Answer>, ModuleError> {
        self.view_of(|_| true).await
    }

    /// Like `view`, but probes only the `asked` members, to avoid a dead one's timeout. The rest count as unresponsive.
    pub async fn view_of(
        &self,
        asked: impl Fn(&Member) -> bool,
    ) -> Result<Result<View, Answer>, ModuleError> {
        let list = match self.members().await? {
            Ok(list) => list,
            Err(answer) => return Ok(Err(answer)),
        };
        let asked = list.members.iter().filter(|member| asked(member));
        let urls: Vec<String> =
            asked.filter_map(|member| member.client_urls.first().cloned()).collect();
        let output = self.script(&look_script(&urls)).output(self.context).await?;
        View::read(list, &output.stdout_text()).map(Ok).map_err(|error| unreadable(&error))
    }

    /// Polls until `good` accepts `polls` views in a row, with the same leader in the same term, or until
    /// the deadline passes. The health check is a linearizable read, so a stale leader cannot pass it.
    pub async fn settle(
        &self,
        deadline: Duration,
        polls: u64,
        good: impl Fn(&View) -> Result<(), String> + Send,
    ) -> Result<View, ModuleError> {
        self.settle_watching(deadline, polls, good, None).await
    }

    /// Like [`Self::settle`], but fails as soon as `watch` sees this host's etcd exit.
    pub async fn settle_watching(
        &self,
        deadline: Duration,
        polls: u64,
        good: impl Fn(&View) -> Result<(), String> + Send,
        mut watch: Option<ExitWatch>,
    ) -> Result<View, ModuleError> {
        let begun = Instant::now();
        let (mut accepted, mut reign) = (0, None);
        let mut relocated = None;
        loop {
            let reason = match relocated.as_ref().unwrap_or(self).view().await? {
                Ok(view) => match good(&view) {
                    Ok(()) => {
                        accepted = if reign == view.reign() { accepted + 1 } else { 1 };
                        reign = view.reign();
                        if accepted >= polls {
                            return Ok(view);
                        }
                        None
                    }
                    Err(reason) => Some(reason),
                },
                Err(answer) => {
                    // The certificate may be known only from an etcd that has started since.
                    if answer.to_string().starts_with("found no etcd client certificate") {
                        relocated = Some(Self::new(self.context, &self.args).await?);
                    }
                    Some(answer.to_string())
                }
            };
            if let Some(reason) = reason {
                accepted = 0;
                if let Some(watch) = &mut watch {
                    watch.check(self.context).await?;
                }
                if begun.elapsed() + POLL > deadline {
                    return Err(ModuleError::Failed(format!(
                        "still not ready after {deadline:?}: {reason}"
                    )));
                }
            }
            pause(begun).await;
        }
    }
}

/// How many polls must show the same leader and term: a member that has just started may still cause an election.
pub const GOOD_POLLS: u64 = 2;

/// Asks every URL for its health and its status at once; a dead one costs its timeout only once. One etcdctl asks all
/// for their health side by side, but for their status one after the other.
fn look_script(urls: &[String]) -> String {
    let mut script = "ask() {\n\
                      ETCDCTL_ENDPOINTS=$2\n\
                      answer=$(client endpoint \"$1\" -w json 2>/dev/null) || :\n\
                      printf '%s\\t%s\\n' \"$1\" \"$answer\"\n\
                      }\n"
    .to_owned();
    if !urls.is_empty() {
        script += &format!("ask health {} &\n", quote(&urls.join(",")));
    }
    for url in urls {
        script += &format!("ask status {} &\n", quote(url));
    }
    script + "wait\n"
}

fn unreadable(error: &JsonError) -> ModuleError {
    ModuleError::Failed(error.to_string())
}

/// The reason why an etcd request failed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Answer {
    /// A change came too early after a member connected.
    UnhealthyCluster,
    /// Another member is added but not started.
    NotEnoughStarted,
    /// A member with this peer URL or id is there.
    Exists,
    /// Another learner is there.
    TooManyLearners,
    /// The learner has not caught up.
    NotInSync,
    /// There is no such member.
    NotFound,
    /// No leader, or no answer in time.
    NoQuorum,
    /// Anything else, in etcd's words.
    Other(String),
}

impl Answer {
    /// What the output of a failed command means.
    pub fn of(output: &Output) -> Self {
        Self::classify(&output.stderr_text())
    }

    fn classify(stderr: &str) -> Self {
        const SIGNS: &[(&str, Answer)] = &[
            ("etcdserver: unhealthy cluster", Answer::UnhealthyCluster),
            ("not enough started members", Answer::NotEnoughStarted),
            ("Peer URLs already exists", Answer::Exists),
            ("member ID already exist", Answer::Exists),
            ("too many learner members", Answer::TooManyLearners),
            ("can only promote a learner member which is in sync", Answer::NotInSync),
            ("etcdserver: member not found", Answer::NotFound),
            ("etcdserver: no leader", Answer::NoQuorum),
            ("etcdserver: request timed out", Answer::NoQuorum),
            ("context deadline exceeded", Answer::NoQuorum),
        ];
        let known = SIGNS.iter().find(|(sign, _)| stderr.contains(sign));
        known.map_or_else(|| Self::Other(last_line(stderr)), |(_, answer)| answer.clone())
    }

    /// The answer as the reason why `what` did not work.
    pub fn error(&self, what: &str) -> ModuleError {
        ModuleError::Failed(format!("{what}: {self}"))
    }
}

impl std::fmt::Display for Answer {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Self::UnhealthyCluster => "etcd reports that the cluster is unhealthy",
            Self::NotEnoughStarted => "another member was added and has not started yet",
            Self::Exists => "a member with this peer URL already exists",
            Self::TooManyLearners => "another learner is in the cluster",
            Self::NotInSync => "the learner has not caught up with the leader",
            Self::NotFound => "there is no member with this id",
            Self::NoQuorum => "no answer in time: etcd has no quorum, or cannot be reached",
            Self::Other(text) => text,
        })
    }
}

/// The last line, which is where etcdctl puts the reason; JSON log lines stand before it.
fn last_line(text: &str) -> String {
    let line = text.lines().rev().map(str::trim).find(|line| !line.is_empty());
    line.unwrap_or("etcdctl gave no reason").trim_start_matches("Error: ").to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn refusals_are_recognised_behind_log_lines() {
        let stderr =
            "{\"level\":\"warn\",\"msg\":\"retrying\"}\nError: etcdserver: unhealthy cluster\n";
        assert_eq!(Answer::classify(stderr), Answer::UnhealthyCluster);
        let stderr = "Error: etcdserver: re-configuration failed due to not enough started members";
        assert_eq!(Answer::classify(stderr), Answer::NotEnoughStarted);
        assert_eq!(Answer::classify("Error: boom\n\n"), Answer::Other("boom".into()));
    }
}
