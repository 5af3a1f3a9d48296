//! `etcd_service`: starts and enables, or stops and disables, etcd on this host, for every type of deployment.
//!
//! A systemd unit is handled by the `service` module. With kubeadm, OpenShift 4 and OpenShift 3.10 masters, etcd is a
//! static pod, which runs while its manifest is in the static pod manifest directory. With RKE, etcd is a container,
//! and its restart policy decides whether Docker starts it at boot.
//!
//! Settings that would split the cluster are removed before etcd starts. `state: restartable` does nothing else.

#[cfg(test)]
mod tests;
mod unsafe_settings;

use super::args::whole_number;
use super::host_script::HostScript;
use super::service::Service;
use super::static_pod::{RESTART_PODS, container_script, restart_pods};
use super::{Args, Context, Module, ModuleError, Outcome, Parameter};
use async_trait::async_trait;
use futures_util::future::join;
use rrecover_base::quote;
use rrecover_clients::etcdctl::{self, LISTENER};
use rrecover_probe::server_layout;
use rrecover_shell::CONTAINERS;
use rrecover_state::distribution::Distribution;
use rrecover_state::layout::Layout;
use rrecover_state::paths::Deployment;
use rrecover_state::status::Unit;
use rrecover_state::unsafe_settings::FORCE;
use serde_json::{Map, json};

pub(super) struct EtcdService;

/// Shell functions that stop and start etcd; other modules use them too.
pub(super) const SERVICE: &str = include_str!("service.sh");

/// Prepares the unit for a start: resets systemd's start rate limit, and reloads the unit if it changed on disk.
const PREPARE: &str = r#"systemctl reset-failed "$unit" 2>/dev/null
[ "$(systemctl show -p NeedDaemonReload "$unit" 2>/dev/null)" != NeedDaemonReload=yes ] || systemctl daemon-reload"#;

/// A script that runs alongside `systemctl stop` and kills etcd after `$grace` seconds. Otherwise etcd waits for the
/// API servers' watches (15 seconds with Kubespray). A wrapper such as `docker run` is not killed.
const HURRY: &str = r#"process=$(systemctl show -p MainPID "$unit" | sed 's/^MainPID=//')
is_etcd() { grep -qsx etcd "/proc/$process/comm"; }
tries=0 stopping=0
while is_etcd && [ $((tries += 1)) -le 100 ]; do
    [ "$(systemctl is-active "$unit")" != deactivating ] || [ $((stopping += 1)) -le $((grace * 5)) ] || kill -KILL "$process"
    sleep 0.2
done 2>/dev/null"#;

const PARAMETERS: &[Parameter] = &[
    Parameter::required("state").one_of(&["restartable", "started", "stopped"]),
    etcdctl::STATIC_POD,
    Parameter::optional("grace"),
    Parameter::optional("briefly"),
    RESTART_PODS,
    etcdctl::UNIT,
    etcdctl::MANIFEST_DIR,
];

#[async_trait]
impl Module for EtcdService {
    signature!("etcd_service", PARAMETERS);

    fn preview(&self, args: &Args) -> Vec<String> {
        if state(args) == "restartable" {
            return vec![format!("remove {FORCE} from etcd's configuration, if it is set")];
        }
        if !args.boolean(etcdctl::STATIC_POD.name, false).unwrap_or(false) {
            let unit = args.text("unit").ok().flatten();
            return Service("service").preview(&of_unit(args, unit.as_deref().unwrap_or("etcd")));
        }
        // Do not guess the static pod manifest directory: the host's variables may override the default.
        let directory = args.text("manifest_dir").ok().flatten();
        let directory = directory.as_deref().unwrap_or("(the kubelet's manifests)");
        if !is_started(args) {
            return vec![format!("mv {directory}/etcd.yaml {}", crate::etcd_config::STOPPED)];
        }
        let pods = restart_pods(args).ok().flatten();
        let restart = pods.map(|pods| format!("restart the kubelet, and kill {pods}"));
        [format!("copy etcd.yaml back to {directory}")].into_iter().chain(restart).collect()
    }

    async fn run(&self, context: &Context, args: &Args) -> Result<Outcome, ModuleError> {
        let layout = etcdctl::layout(context, args).await?;
        let edited = match state(args).as_str() {
            "stopped" => Vec::new(),
            _ => unsafe_settings::remove(context, args, &layout).await?,
        };
        let outcome = match state(args).as_str() {
            "restartable" => Outcome::ok("etcd can be restarted safely"),
            _ => start_or_stop(context, args, &layout).await?,
        };
        if edited.is_empty() {
            return Ok(outcome);
        }
        let verb = if context.check { "would remove" } else { "removed" };
        let msg = format!("{verb} an unsafe setting from {}; {}", edited.join(", "), outcome.msg);
        Ok(Outcome { changed: true, msg, ..outcome })
    }
}

async fn start_or_stop(
    context: &Context,
    args: &Args,
    layout: &Layout,
) -> Result<Outcome, ModuleError> {
    let (paths, unit) = (etcdctl::paths(context, args)?, &*layout.unit);
    if is_started(args) && !context.check && paths.deployment != Some(Deployment::Kubeadm) {
        context.must("preparing the unit", format!("unit={}\n{PREPARE}", quote(unit))).await?;
    }
    if Distribution::of_server(unit).is_some() && !is_started(args) {
        return stop_server(context, args, unit).await;
    }
    let what = match &layout.installation {
        etcd if etcd.is_pod => "pod",
        etcd if etcd.is(Deployment::Container) => "container",
        _ => return change_unit(context, args, unit).await,
    };
    // Check both enabled and running: the kubelet may back off for minutes before it starts a pod.
    let state = etcdctl::state(context, args, layout).await?;
    let (on, runs) = (state.is_enabled, state.unit == Unit::Active);
    let started = is_started(args);
    let pods = restart_pods(args)?.filter(|_| started);
    if (on, runs) == (started, started) && pods.is_none() {
        return Ok(Outcome::ok("etcd is already in the desired state"));
    }
    let (verb, done, step) =
        if started { ("start", "started", "start_etcd") } else { ("stop", "stopped", "stop_etcd") };
    if context.check {
        return Ok(Outcome::changed(format!("would {verb} etcd's {what}")));
    }
    let did = format!("{done} etcd's {what}");
    let grace = whole_number(args, "grace")?.map(|seconds| seconds.to_string());
    etcdctl::script_of(layout, context, args)?
        .set("grace", &grace.unwrap_or_default())
        .set("briefly", if args.boolean("briefly", false)? { "yes" } else { "" })
        .set("restart_pods", &pods.unwrap_or_default())
        .then("set -eu")
        .then(&container_script())
        .then(LISTENER)
        .then(SERVICE)
        .then(step)
        .run(context, &did, step)
        .await?;
    Ok(Outcome::changed(did))
}

/// Stops a server, and then the static pods that it leaves running.
async fn stop_server(context: &Context, args: &Args, unit: &str) -> Result<Outcome, ModuleError> {
    let outcome = change_unit(context, args, unit).await?;
    let server = server_layout(&*context.connection, context.run_as.clone(), unit).await?;
    let stop = if context.check { "" } else { "stop_server_pods" };
    let running = HostScript::default()
        .then(&server.variables())
        .then(CONTAINERS)
        .then("server_pod_processes $server_pods")
        .then(stop)
        .run(context, "stopping the server's static pods", "stop_server_pods")
        .await?;
    if running.stdout_text().trim().is_empty() {
        return Ok(outcome);
    }
    let verb = if context.check { "would stop" } else { "stopped" };
    Ok(Outcome::changed(format!("{verb} {unit} and its static pods")))
}

async fn change_unit(context: &Context, args: &Args, unit: &str) -> Result<Outcome, ModuleError> {
    let (of_unit, grace) = (of_unit(args, unit), whole_number(args, "grace")?);
    let change = Service("service").run(context, &of_unit);
    let Some(grace) = grace.filter(|_| !is_started(args) && !context.check) else {
        return change.await;
    };
    let unit = quote(unit);
    let (stopped, hurried) =
        join(change, context.sh(format!("unit={unit} grace={grace}\n{HURRY}"))).await;
    let (stopped, _) = (stopped?, hurried?);
    // Clear the failed state that systemd records if etcd was killed.
    context.sh(format!("systemctl reset-failed {unit}")).await?;
    Ok(stopped)
}

fn state(args: &Args) -> String {
    args.text("state").ok().flatten().unwrap_or_default()
}

fn is_started(args: &Args) -> bool {
    state(args) == "started"
}

/// Builds the arguments for `service`. The unit is enabled if started and disabled if stopped. The start does not
/// block, because without quorum etcd never reports that it is ready.
fn of_unit(args: &Args, unit: &str) -> Args {
    let started = is_started(args);
    Args(Map::from_iter([
        ("name".to_owned(), json!(unit)),
        ("state".to_owned(), json!(if started { "started" } else { "stopped" })),
        ("enabled".to_owned(), json!(started)),
        ("no_block".to_owned(), json!(started)),
        ("missing_ok".to_owned(), json!(true)),
    ]))
}
