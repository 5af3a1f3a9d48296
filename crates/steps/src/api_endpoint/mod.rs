//! `api_endpoint`: manages a host's part in the API endpoint, the address that all control planes share.
#![expect(clippy::redundant_closure_for_method_calls, reason = "a method has only one lifetime")]

mod balancer;
mod certificate;
mod keepalived;
mod kube_vip;

use super::host_script::{given, run_directory};
use super::{Args, Context, Module, ModuleError, Outcome, Parameter};
use crate::host_script::HostScript;
use async_trait::async_trait;
use rrecover_clients::etcdctl;
use rrecover_clients::kube_layout::{inspect, kube_layout, script_of};
use rrecover_probe::parts::{HOLDER, Inspector};
use rrecover_state::kube::adapt::file_name;
use rrecover_state::kube::endpoint::{is_pod_of, kube_vip_address};
use rrecover_state::layout::KubeLayout;
use std::collections::BTreeSet;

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
                let stopped = host.stop(edited.is_empty(), true);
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
    /// Returns a script with the functions of `services.sh`.
    fn script(&self) -> Result<HostScript, ModuleError> {
        let script =
            script_of(&self.layout).set("directory", &run_directory(self.context, self.args)?);
        let script = script.set("check", if self.context.check { "yes" } else { "no" });
        Ok(script.then(include_str!("services.sh")))
    }

    /// Runs shell code after [`Self::script`], and returns the lines that it prints.
    async fn lines(&self, what: &str, code: &str) -> Result<Vec<String>, ModuleError> {
        let output = self.script()?.then(code).run(self.context, what, "systemctl").await?;
        Ok(output.stdout_text().lines().map(str::to_owned).collect())
    }

    /// Returns the value of `reader` on this host.
    async fn inspect<T>(
        &self,
        topic: &'static str,
        reader: impl Fn(&Inspector<'_>) -> T,
    ) -> Result<T, ModuleError> {
        inspect(self.context, &self.layout, Some(topic), reader).await
    }

    /// Returns those of these units that the host has, and the endpoint's units that are enabled, or that this run has
    /// stopped. Any other may be disabled on purpose. keepalived counts only with the endpoint's address.
    async fn startable(&self, names: &[String]) -> Result<BTreeSet<String>, ModuleError> {
        let stopped = format!("{}/endpoint/stopped", run_directory(self.context, self.args)?);
        let list = |host: &Inspector<'_>| {
            let mut all = BTreeSet::from_iter([names, &host.endpoint_units()].concat());
            all.extend(host.text(&stopped).split_whitespace().map(str::to_owned));
            all.retain(|it| !it.is_empty() && host.is_loaded(it));
            all.retain(|it| it != HOLDER || !host.virtual_endpoints().is_empty());
            all
        };
        self.inspect("endpoint", list).await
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
            names.extend(like.inspect("endpoint", |it| it.endpoint_units()).await?);
            peer = (!context.check).then_some(like);
        }
        if args.boolean("holder", true)? {
            Box::pin(self.run_kube_vip(peer.as_ref())).await?;
        }
        let (holders, balancers): (Vec<_>, Vec<_>) =
            self.startable(&names).await?.into_iter().partition(|it| it == HOLDER);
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
                self.stop(true, false).await?;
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

    /// Stops kube-vip, and keepalived as the `holder` and the `balancers` if these are set, so that another host takes
    /// over. A load balancer with other uses keeps running. Returns the names of what stops.
    async fn stop(&self, holder: bool, balancers: bool) -> Result<Vec<String>, ModuleError> {
        let pods = self.layout.pods.iter();
        let holders = pods
            .clone()
            .filter(|it| (holder && is_pod_of(it, HOLDER)) || is_pod_of(it, "kube-vip"));
        let manifests = Vec::from_iter(holders.map(|pod| pod.path.as_str()));
        let find = |host: &Inspector<'_>| {
            let mut units = host.endpoint_units();
            units.retain(
                |it| if it == HOLDER { holder } else { balancers && !host.has_other_uses(it) },
            );
            units.sort_by_key(|it| it != HOLDER);
            let of_pods =
                pods.clone().filter_map(kube_vip_address).flat_map(|it| host.addresses_of(&it));
            (
                units,
                Vec::from_iter(of_pods.map(|it| it.to_string()).chain(host.virtual_endpoints())),
            )
        };
        let (units, mut addresses) = self.inspect("endpoint", find).await?;
        addresses
            .retain(|it| self.layout.permanent_addresses().iter().all(|own| own.address() != *it));
        if !self.context.check {
            let stop = HostScript::default().set("units", &units.join(" "));
            let stop = stop.set("manifests", &manifests.join("\n"));
            let stop = stop.then(&format!("stop_units {}", addresses.join(" ")));
            self.lines("stopping the services of the endpoint", stop.text()).await?;
        }
        Ok(manifests.into_iter().map(|it| file_name(it).to_owned()).chain(units).collect())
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
