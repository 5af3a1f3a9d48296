//! `static_pod`: changes the arguments of a static pod, or restarts it.
//!
//! The manifest is replaced atomically. The temporary file and the backup stay outside the manifest directory, where
//! the kubelet would run them as pods; the backup goes to the run's directory. A restart signals the container's main
//! process, which the kubelet then starts again, so no container runtime client is needed
//! (docs/decisions/0020-static-pods-by-their-process.md).

mod arguments;
mod stale;
#[cfg(test)]
mod tests;

pub(super) use arguments::set as set_arguments;
pub(super) use stale::StalePods;

use super::args::{whole_number, wrong};
use super::host_script::{HostScript, absolute, given, run_directory, text_or};
use super::{Args, Context, Module, ModuleError, Outcome, Parameter};
use async_trait::async_trait;
use rrecover_base::quote;
use rrecover_clients::common_script;
use rrecover_clients::kube_layout::{kube_layout, script_of};
use rrecover_ssh::Input;
use rrecover_state::layout::{KubeLayout, parent};
use serde_json::Value;

pub(super) struct StaticPod;

const READY: &str = include_str!("ready.sh");

/// Returns the shell functions that find and restart a static pod's container.
pub(super) fn container_script() -> String {
    [rrecover_shell::MAIN_PROCESS, include_str!("container.sh")].concat()
}

/// The default wait in seconds. The kubelet checks its manifests every twenty seconds, and a pod takes time to start.
const WAIT: u64 = 120;

/// The static pods that are killed while the kubelet restarts.
pub(super) const RESTART_PODS: Parameter = Parameter::optional("restart_pods");

const PARAMETERS: &[Parameter] = &[
    Parameter::required("name"),
    Parameter::optional("state").one_of(&["current", "present", "restarted", "started"]),
    Parameter::optional("arguments"),
    Parameter::optional("reads"),
    Parameter::optional("process"),
    Parameter::optional("manifest_dir"),
    Parameter::optional("kube_config_dir"),
    Parameter::optional("port"),
    Parameter::optional("deadline"),
    Parameter::optional("graceful"),
    Parameter::optional("ready"),
    RESTART_PODS,
    Parameter::optional("remote_dir"),
    rrecover_clients::etcdctl::BIN_DIR,
];

#[async_trait]
impl Module for StaticPod {
    signature!("static_pod", PARAMETERS);

    async fn run(&self, context: &Context, args: &Args) -> Result<Outcome, ModuleError> {
        let mut pod = Pod::read(context, args).await?;
        let arguments = wanted_arguments(args)?;
        let state = given(args, "state")?;
        let before = pod.manifest(context).await?;
        pod.listens_as(&before.text);
        let after = arguments::set(&before.text, &arguments).map_err(|error| {
            ModuleError::Failed(format!("{} cannot be changed: {error}", before.path))
        })?;
        let changes = after != before.text;
        match state.as_deref() {
            _ if changes => {}
            Some("current") => return pod.catch_up(context, args, &before.path).await,
            Some("restarted") => {}
            Some("started") if !context.check => {
                pod.run(context, r#"[ -n "$(mains)" ] || restart || exit 1"#).await?;
                return Ok(Outcome::ok(format!("{} runs", pod.name)));
            }
            _ => return Ok(Outcome::ok(format!("{} is up to date", before.path))),
        }
        let done = match (changes, context.check) {
            (true, true) => format!("would change {}", before.path),
            (true, false) => format!("changed {}", before.path),
            (false, true) => format!("would restart {}", pod.name),
            (false, false) => format!("restarted {}", pod.name),
        };
        let mut outcome = Outcome::changed(done);
        if context.diff {
            outcome.diff = super::diff::lines(&before.path, &before.text, &after);
        }
        if context.check {
            return Ok(outcome);
        }
        if changes {
            let was_well = pod.is_well(context).await?;
            let old = pod.replace(context, args, &before, &after).await?;
            pod.listens_as(&after);
            let words = arguments.iter().filter_map(|(name, value)| {
                value.as_ref().map(|value| quote(&format!("--{name}={value}")))
            });
            let words: Vec<String> = words.collect();
            match pod.wait(context, &old, &words).await {
                // The connection was lost, so it is unknown whether the pod runs.
                Err(ModuleError::Transport(error)) => return Err(error.into()),
                Err(error) if was_well => {
                    pod.listens_as(&before.text);
                    return Err(pod
                        .put_back(context, args, (&before, after.as_str()), &error)
                        .await);
                }
                started => started?,
            }
        } else if let Some(others) = restart_pods(args)? {
            let all = quote(&format!("{} {others}", pod.process));
            pod.run(context, &format!("restart_with_kubelet {all} || exit 1")).await?;
        } else {
            pod.run(context, "restart || exit 1").await?;
        }
        Ok(outcome)
    }
}

struct Pod {
    name: String,
    process: String,
    /// The pod's UID, if the process's name does not tell it from other pods.
    uid: Option<String>,
    layout: Box<KubeLayout>,
    wait: u64,
    /// Whether the container's process gets time to finish its requests before it is killed.
    graceful: bool,
    /// Whether the step waits for readiness, which only an API server reports.
    ready: bool,
}

struct Manifest {
    path: String,
    text: String,
}

impl Pod {
    async fn read(context: &Context, args: &Args) -> Result<Self, ModuleError> {
        let name = pod_name("name", args.required_text("name")?)?;
        Ok(Self {
            process: text_or(args, "process", &name)?,
            uid: None,
            layout: kube_layout(context, args).await?,
            wait: whole_number(args, "deadline")?.unwrap_or(WAIT),
            graceful: args.boolean("graceful", true)?,
            ready: args.boolean("ready", true)? && name == "kube-apiserver",
            name,
        })
    }

    async fn manifest(&self, context: &Context) -> Result<Manifest, ModuleError> {
        let named = self.layout.pods.iter().find(|pod| pod.stem() == Some(&self.name));
        let Some(path) = named.or(self.layout.pod(&self.name)).map(|pod| pod.path.clone()) else {
            let (directory, host) = (&self.layout.manifest_dir, context.connection.host());
            return Err(ModuleError::Failed(format!(
                "there is no manifest `{directory}/{}.yaml` on {host}",
                self.name
            )));
        };
        Ok(Manifest { text: super::peer_copy::read(context, &path).await?, path })
    }

    /// Expects an API server at the address and port in this manifest, and not at those of its running process.
    fn listens_as(&mut self, text: &str) {
        self.layout.expect_server(&rrecover_probe::manifest("", text));
    }

    /// Restarts the pod if its manifest, kubeconfig or a `reads` file has changed since the pod started.
    async fn catch_up(
        &self,
        context: &Context,
        args: &Args,
        manifest: &str,
    ) -> Result<Outcome, ModuleError> {
        let mut files = String::new();
        for file in args.list("reads")? {
            files = format!("{files} {}", quote(&absolute("reads", &file)?));
        }
        let script = self
            .script()
            .set("MANIFEST", manifest)
            .set("WAIT", &self.wait.to_string())
            .set("CHECK", if context.check { "yes" } else { "" })
            .then(&format!("set --{files}"))
            .then(include_str!("catch_up.sh"));
        let what = format!("waiting for {}", self.name);
        let output = self.when_ready(script).run(context, &what, "kill -TERM").await?;
        Ok(match (output.stdout_text().contains("outdated"), context.check) {
            (false, _) => Outcome::ok(format!("{} is up to date with {manifest}", self.name)),
            (true, true) => Outcome::changed(format!("would restart {}", self.name)),
            (true, false) => Outcome::changed(format!("restarted {}", self.name)),
        })
    }

    /// Replaces the manifest, saving the old one in the run's directory. Returns the pod's previous main processes.
    async fn replace(
        &self,
        context: &Context,
        args: &Args,
        before: &Manifest,
        text: &str,
    ) -> Result<String, ModuleError> {
        let script = common_script()
            .set("PROCESS", &self.process)
            .set("MANIFEST", &before.path)
            .set("KEPT", &format!("{}/manifests", run_directory(context, args)?))
            .set("BESIDE", parent(&self.layout.manifest_dir))
            .then(&container_script())
            .then(
                "set -eu\n\
                 mains\n\
                 umask 077\n\
                 mkdir -p -- \"$KEPT\"\n\
                 # The first copy is the one from before the run.\n\
                 [ -e \"$KEPT/${MANIFEST##*/}\" ] || cp -p -- \"$MANIFEST\" \"$KEPT/\"\n\
                 new=$BESIDE/.rrecover-${MANIFEST##*/}.new\n\
                 cp -p -- \"$MANIFEST\" \"$new\"\n\
                 cat >\"$new\"\n\
                 sync \"$new\" 2>/dev/null || sync\n\
                 mv -- \"$new\" \"$MANIFEST\"\n\
                 relabel \"$MANIFEST\"",
            );
        let input = Input::Bytes(text.as_bytes().to_vec().into());
        let what = format!("replacing {}", before.path);
        let output = script.run_with(context, &what, "mv", input).await?;
        Ok(output.stdout_text().trim_end().to_owned())
    }

    /// Returns whether the pod is running and, for an API server, ready.
    async fn is_well(&self, context: &Context) -> Result<bool, ModuleError> {
        let script = self.script().set("WAIT", "1").then("mains | grep -q . || exit 1");
        Ok(self.when_ready(script).output(context).await?.success())
    }

    /// Waits until the kubelet runs a new process with these arguments.
    async fn wait(
        &self,
        context: &Context,
        old: &str,
        arguments: &[String],
    ) -> Result<(), ModuleError> {
        let wait = format!(
            "wait_for_new {} {} || {{ echo \"the kubelet did not start the pod with its new arguments \
             within $WAIT s\" >&2; exit 1; }}",
            quote(old),
            arguments.join(" ")
        );
        self.run(context, &wait).await
    }

    /// Rolls back to the old manifest, when a pod that was healthy fails with the new one.
    async fn put_back(
        &self,
        context: &Context,
        args: &Args,
        (before, after): (&Manifest, &str),
        error: &ModuleError,
    ) -> ModuleError {
        let (path, name) = (&before.path, &self.name);
        let back = match self.replace(context, args, before, &before.text).await {
            // Accept any process with the old arguments: the kubelet may not have stopped the original process yet.
            Ok(_) => self.wait(context, "", &lost_arguments(&before.text, after)).await,
            Err(why) => {
                return ModuleError::Failed(format!(
                    "{error}; the old {path} could not be restored: {why}"
                ));
            }
        };
        ModuleError::Failed(match back {
            Ok(()) => format!("{error}; the old {path} was restored, and {name} runs again"),
            Err(why) => {
                format!("{error}; the old {path} was restored, but {name} is not running: {why}")
            }
        })
    }

    /// Runs the shell commands `step`; for an API server, then waits until it is ready.
    async fn run(&self, context: &Context, step: &str) -> Result<(), ModuleError> {
        let script = self.script().set("WAIT", &self.wait.to_string()).then(step);
        let what = format!("restarting {}", self.name);
        self.when_ready(script).run(context, &what, "kill -TERM").await.map(drop)
    }

    fn script(&self) -> HostScript {
        script_of(&self.layout)
            .set("PROCESS", &self.process)
            .set("POD_UID", self.uid.as_deref().unwrap_or_default())
            .set("AT_ONCE", if self.graceful { "" } else { "yes" })
            .then(&container_script())
            .then(rrecover_shell::REQUEST)
            .then(READY)
    }

    /// Appends a readiness wait for the API server, which can be running without being ready.
    fn when_ready(&self, script: HostScript) -> HostScript {
        if self.ready { script.then("api_server_ready") } else { script }
    }
}

/// Returns the names in `restart_pods`, separated by spaces; `None` if there are none.
pub(super) fn restart_pods(args: &Args) -> Result<Option<String>, ModuleError> {
    let names = args.list("restart_pods")?.into_iter().map(|name| pod_name("restart_pods", name));
    Ok(Some(names.collect::<Result<Vec<_>, _>>()?.join(" ")).filter(|names| !names.is_empty()))
}

fn pod_name(parameter: &str, name: String) -> Result<String, ModuleError> {
    if name.is_empty() || !name.chars().all(|c| c.is_ascii_alphanumeric() || c == '-') {
        return Err(wrong(parameter, format!("must be a pod's name, not `{name}`")));
    }
    Ok(name)
}

/// Returns the arguments that are in `before` but not in `after`, quoted for the shell.
fn lost_arguments(before: &str, after: &str) -> Vec<String> {
    let lost = before.lines().filter(|line| after.lines().all(|new| new != *line));
    let argument = |line: &str| {
        let word = line.trim().strip_prefix("- ")?.trim().trim_matches(['"', '\'']);
        word.starts_with("--").then(|| quote(word))
    };
    lost.filter_map(argument).collect()
}

/// Parses `arguments`, a map from names without dashes to values; `null` removes an argument.
fn wanted_arguments(args: &Args) -> Result<Vec<(String, Option<String>)>, ModuleError> {
    let wrong = |reason: String| ModuleError::Argument { name: "arguments".to_owned(), reason };
    let map = match args.0.get("arguments") {
        None | Some(Value::Null) => return Ok(Vec::new()),
        Some(Value::Object(map)) => map,
        Some(other) => return Err(wrong(format!("must be a map of arguments, not {other}"))),
    };
    let mut found = Vec::new();
    for (name, value) in map {
        let usable = |c: char| c.is_ascii_alphanumeric() || c == '-';
        if name.is_empty() || name.starts_with('-') || !name.chars().all(usable) {
            return Err(wrong(format!(
                "has `{name}`, which is not an argument name without leading dashes"
            )));
        }
        let value = match value {
            Value::Null => None,
            Value::String(text) if text.contains(['\n', '\r']) => {
                return Err(wrong(format!("has `{name}` with a line break in the value")));
            }
            Value::String(text) => Some(text.clone()),
            Value::Number(number) => Some(number.to_string()),
            Value::Bool(value) => Some(value.to_string()),
            other => {
                return Err(wrong(format!("has `{name}`, which must be a string, not {other}")));
            }
        };
        found.push((name.clone(), value));
    }
    Ok(found)
}
