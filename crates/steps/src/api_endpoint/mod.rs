//! `api_endpoint`: manages a host's part in the API endpoint, the address that all control planes share.

mod balancer;
mod certificate;
mod keepalived;
mod kube_vip;

use super::host_script::{given, run_directory};
use super::{Args, Context, Module, ModuleError, Outcome, Parameter};
use crate::host_script::HostScript;
use async_trait::async_trait;
use rrecover_base::quote;
use rrecover_clients::etcdctl;
use rrecover_clients::kube_layout::{kube_layout, script_of};
use rrecover_probe::ENDPOINT;
use rrecover_state::kube::endpoint::{is_pod_of, kube_vip_address};
use rrecover_state::layout::KubeLayout;

pub(super) struct ApiEndpoint;

const PARAMETERS: &[Parameter] = &[
    Parameter::required("state").one_of(&["started", "stopped", "peers", "certified"]),
    Parameter::optional("hosts"),
    Parameter::optional("like"),
    Parameter::optional("units"),
    Parameter::optional("holder"),
    Parameter::optional("name"),
    Parameter::optional("kube_config_dir"),
    Parameter::optional("manifest_dir"),
    Parameter::optional("remote_dir"),
    etcdctl::BIN_DIR,
];

#[async_trait]
impl Module for ApiEndpoint {
    signature!("api_endpoint", PARAMETERS);

    async fn run(&self, context: &Context, args: &Args) -> Result<Outcome, ModuleError> {
        let host = Host { context, args, layout: kube_layout(context, args).await? };
        match args.required_text("state")?.as_str() {
            "started" => host.start().await,
            "stopped" => {
                let edited = host.give_up_addresses().await?;
                let stopped =
                    host.stop(if edited.is_empty() { "holder|balancer" } else { "balancer" });
                let edited = edited.iter().map(|path| format!("the API's instance in {path}"));
                Ok(host.outcome(["stop", "stopped"], &Vec::from_iter(edited.chain(stopped.await?))))
            }
            "peers" => host.add_peers().await,
            _ => host.certify(&args.required_text("name")?).await,
        }
    }
}

/// The task's host.
struct Host<'a> {
    context: &'a Context,
    args: &'a Args,
    layout: Box<KubeLayout>,
}

impl Host<'_> {
    /// Returns a script with the functions of `endpoint.sh` and `services.sh`.
    fn script(&self) -> Result<HostScript, ModuleError> {
        let script =
            script_of(&self.layout).set("directory", &run_directory(self.context, self.args)?);
        let script = script.set("check", if self.context.check { "yes" } else { "no" });
        Ok(script.then(ENDPOINT).then(include_str!("services.sh")))
    }

    /// Runs shell code after [`Self::script`], and returns the lines that it prints.
    async fn lines(&self, what: &str, code: &str) -> Result<Vec<String>, ModuleError> {
        let output = self.script()?.then(code).run(self.context, what, "systemctl").await?;
        Ok(output.stdout_text().lines().map(str::to_owned).collect())
    }

    /// Whether shell code succeeds after [`Self::script`].
    async fn succeeds(&self, code: &str) -> Result<bool, ModuleError> {
        Ok(self.script()?.then(code).output(self.context).await?.success())
    }

    /// Starts the task's `units`, the services of the endpoint that are enabled here or on the host `like`, and what
    /// this run has stopped. keepalived comes last, and runs only if the host can serve its address.
    async fn start(&self) -> Result<Outcome, ModuleError> {
        let (args, mut names, mut peer) = (self.args, self.args.words("units")?, None);
        let context;
        self.lines("putting keepalived's configuration back", "take_back").await?;
        if let Some(like) = given(args, "like")? {
            context = self.context.on(&like).await?;
            let like = Host { context: &context, args, layout: kube_layout(&context, args).await? };
            let list = "endpoint_units 'active|enabled' | cut -d ' ' -f 2";
            names.extend(like.lines("finding the services of the endpoint", list).await?);
            peer = (!context.check).then_some(like);
        }
        if args.boolean("holder", true)? {
            Box::pin(self.run_kube_vip(peer.as_ref())).await?;
        }
        let names: Vec<String> = names.iter().map(|it| quote(it)).collect();
        let list = format!("startable {}", names.join(" "));
        let units = self.lines("finding the services of the endpoint", &list).await?;
        let (holders, balancers): (Vec<_>, Vec<_>) =
            units.into_iter().partition(|it| it == "keepalived");
        let has_pod = self.layout.pods.iter().any(|pod| is_pod_of(pod, "keepalived"));
        let holds = args.boolean("holder", true)? && (has_pod || !holders.is_empty());
        let start = async {
            self.use_addresses(&balancers).await?;
            // A package starts its service before the peer's options are there, and a reload does not apply those.
            let verb = if args.words("units")?.is_empty() { "start" } else { "restart" };
            let mut started = self.start_units(&balancers, verb).await?;
            if !holds {
                return Ok((started, None));
            }
            if let Some(peer) = &peer {
                self.serves_like(peer).await?;
            }
            self.use_own_interface().await?;
            started.extend(self.start_units(&holders, "reload-or-restart").await?);
            Ok((started, self.yield_to_peers().await?))
        };
        match Box::pin(start).await {
            Ok((started, note)) => {
                Ok(self.outcome(["start", "started"], &started).with("notes", Vec::from_iter(note)))
            }
            Err(why @ (ModuleError::Failed(_) | ModuleError::Command { .. }))
                if holds && peer.is_some() =>
            {
                self.stop("holder").await?;
                Err(ModuleError::Failed(format!(
                    "{why}. keepalived is disabled on this host until you fix that, and run the same command again"
                )))
            }
            Err(error) => Err(error),
        }
    }

    /// Enables these units, runs `systemctl VERB` for them, and returns the names of those that this has changed.
    async fn start_units(&self, units: &[String], verb: &str) -> Result<Vec<String>, ModuleError> {
        let start = HostScript::default().set("units", &units.join(" "));
        let start = start.then(&format!("start_units {verb}"));
        self.lines("starting the services of the endpoint", start.text()).await
    }

    /// Stops the pods that hold the virtual address and the services whose role matches `roles`, so that another host
    /// takes over. Returns their names.
    async fn stop(&self, roles: &str) -> Result<Vec<String>, ModuleError> {
        let pods = self.layout.pods.iter();
        let holders = pods.clone().filter(|pod| {
            (is_pod_of(pod, "keepalived") && roles.contains("holder")) || is_pod_of(pod, "kube-vip")
        });
        let stop = HostScript::default()
            .set("roles", roles)
            .set("manifests", &holders.map(|pod| pod.path.as_str()).collect::<Vec<_>>().join("\n"))
            .set("of_pods", &pods.filter_map(kube_vip_address).collect::<Vec<_>>().join("\n"))
            .set(
                "permanent",
                &self
                    .layout
                    .permanent_addresses()
                    .iter()
                    .map(|it| it.address())
                    .collect::<Vec<_>>()
                    .join("\n"),
            )
            .then("stop_units");
        self.lines("stopping the services of the endpoint", stop.text()).await
    }

    /// `verb` has the present and the past tense.
    fn outcome(&self, verb: [&str; 2], changed: &[String]) -> Outcome {
        match (changed.join(", "), self.context.check) {
            (names, _) if names.is_empty() => Outcome::ok(format!("nothing to {}", verb[0])),
            (names, true) => Outcome::changed(format!("would {} {names}", verb[0])),
            (names, false) => Outcome::changed(format!("{} {names}", verb[1])),
        }
    }
}
