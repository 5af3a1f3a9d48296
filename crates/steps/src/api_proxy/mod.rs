//! `api_proxy`: updates the proxy or load balancer between kubelets and the API servers.
//!
//! Kubespray runs nginx or haproxy as a static pod on every worker; a load balancer is one that systemd runs. A
//! host with neither is left unchanged, unless `type` requests a proxy.

mod created;
#[cfg(test)]
mod tests;
pub(super) mod upstreams;

use super::args::whole_number;
use super::host_script::{HostScript, given, run_directory};
use super::peer_copy::read;
use super::static_pod::container_script;
use super::{Args, Context, Module, ModuleError, Outcome, Parameter};
use async_trait::async_trait;
use rrecover_clients::common_script;
use rrecover_clients::etcdctl;
use rrecover_clients::kube_layout::{inspect, kube_layout};
use rrecover_probe::parts::Inspector;
use rrecover_shell::substitution;
use rrecover_ssh::Input;
use rrecover_state::layout::KubeLayout;
use serde_json::Value;
use upstreams::{Proxy, Server, with_servers};

pub(super) struct ApiProxy;

/// Seconds to wait for the kubelet to restart the proxy. The first restart is immediate; later ones have a back-off.
const WAIT: u64 = 120;

/// Reloads the unit `$SERVICE`, unless its author has not said how. Open connections stay with the old process.
const RELOAD: &str = r#"systemctl reload-or-restart "$SERVICE""#;

/// Fails with 3 if none of the `new` API servers accepts a connection from this host, although one of the `old` does.
const TRY: &str = r#"any() { for server; do timeout 5 openssl s_client -connect "$server" </dev/null 2>/dev/null | grep -q ^CONNECTED && return; done; }
any $new || ! any $old || {
	echo "this host reaches none of the API servers $new, so its proxy keeps $old" >&2
	echo "check their addresses in the inventory, and the firewall, then run the same command again" >&2
	exit 3
}"#;

const PARAMETERS: &[Parameter] = &[
    Parameter::optional("servers"),
    Parameter::optional("state").one_of(&["present", "restarted"]),
    Parameter::optional("config"),
    Parameter::optional("type").one_of(&["nginx", "haproxy"]),
    Parameter::optional("like"),
    Parameter::optional("declared"),
    Parameter::optional("image"),
    Parameter::optional("port"),
    Parameter::optional("healthcheck_port"),
    Parameter::optional("kube_config_dir"),
    etcdctl::BIN_DIR,
    Parameter::optional("manifest_dir"),
    Parameter::optional("deadline"),
    Parameter::optional("remote_dir"),
];

#[async_trait]
impl Module for ApiProxy {
    signature!("api_proxy", PARAMETERS);

    async fn run(&self, context: &Context, args: &Args) -> Result<Outcome, ModuleError> {
        let servers = servers(args)?;
        let restart = given(args, "state")?.as_deref() == Some("restarted");
        let Some(found) = look(context, args, servers.as_deref().unwrap_or_default()).await? else {
            return created::if_wanted(context, args, servers.as_deref()).await;
        };
        let Found { proxy, service, path, text: before } = found;
        let after = match &servers {
            None => before.clone(),
            Some(servers) => with_servers(proxy, &before, servers).map_err(|error| {
                ModuleError::Failed(format!("{path} cannot be changed: {error}"))
            })?,
        };
        let is_new = after != before || restart;
        if !is_new && (service || !is_outdated(context, proxy, &path).await?) {
            return Ok(Outcome::ok(format!("{path} is up to date")).with("found", true));
        }
        let verb = match (context.check, restart && !service) {
            (true, true) => "would restart",
            (true, false) => "would reload",
            (false, true) => "restarted",
            (false, false) => "reloaded",
        };
        let unit = if service { proxy.process() } else { "" };
        let message = format!("{verb} {}", if service { unit } else { proxy.pod() });
        let mut outcome = Outcome::changed(message).with("found", true);
        if context.diff {
            outcome.diff = super::diff::lines(&path, &before, &after);
        }
        if context.check {
            return Ok(outcome);
        }
        let wait = whole_number(args, "deadline")?.unwrap_or(WAIT);
        let pod = Pod { proxy, wait, restarts: restart };
        must_reach_one(context, proxy, [&before, &after]).await?;
        let was_up = after != before && !service && pod.is_up(context).await?;
        if after != before {
            replace(context, args, &path, &after, unit).await?;
        } else if service {
            let reload = HostScript::default().set("SERVICE", unit).then(RELOAD);
            reload.run(context, &format!("reloading {unit}"), "systemctl reload").await?;
        }
        if service {
            return Ok(outcome);
        }
        pod.apply(context, args, &path, was_up.then_some(&before)).await.map(|()| outcome)
    }
}

/// Refuses a configuration that drops all API servers which the proxy can reach.
async fn must_reach_one(
    context: &Context,
    proxy: Proxy,
    [before, after]: [&str; 2],
) -> Result<(), ModuleError> {
    let listed = |text| str::lines(text).filter_map(|line| proxy.address(line)).collect::<Vec<_>>();
    let (mut old, mut new) = (listed(before), listed(after));
    old.retain(|it| !new.contains(it));
    let Some(port) = old.first().and_then(|it| it.rsplit(':').next()) else { return Ok(()) };
    new.retain(|it| it.rsplit(':').next() == Some(port));
    let script = HostScript::default().set("new", &new.join(" ")).set("old", &old.join(" "));
    script
        .then("set -f")
        .then(TRY)
        .run(context, "trying the API servers", "openssl")
        .await
        .map(drop)
}

struct Pod {
    proxy: Proxy,
    /// Seconds to wait for the kubelet to restart the pod.
    wait: u64,
    /// Whether the task asks for a restart, rather than a reload.
    restarts: bool,
}

impl Pod {
    /// Lets the proxy use the file at `path`. If it does not, it gets back the text with which it `worked`.
    async fn apply(
        &self,
        context: &Context,
        args: &Args,
        path: &str,
        worked: Option<&String>,
    ) -> Result<(), ModuleError> {
        let (error, before) = match (self.load(context).await, worked) {
            (Ok(()), _) => return self.update_checksum(context, args, path).await,
            // If the connection was lost, it is unknown whether the proxy runs.
            (Err(error @ ModuleError::Transport(_)), _) | (Err(error), None) => return Err(error),
            (Err(error), Some(before)) => (error, before),
        };
        // Without the proxy, this host's kubelet cannot reach any API server.
        replace(context, args, path, before, "").await?;
        let name = self.proxy.pod();
        Err(ModuleError::Failed(match self.load(context).await {
            Ok(()) => format!("{error}; the old {path} was restored, and {name} runs again"),
            Err(why) => {
                format!("{error}; the old {path} was restored, but {name} is not running: {why}")
            }
        }))
    }

    fn script(&self) -> HostScript {
        common_script()
            .set("PROCESS", self.proxy.process())
            .set("WAIT", &self.wait.to_string())
            .then(&container_script())
            .then(include_str!("reload.sh"))
    }

    async fn is_up(&self, context: &Context) -> Result<bool, ModuleError> {
        Ok(self.script().then("mains | grep -q .").output(context).await?.success())
    }

    /// Updates the configuration's SHA-1 in the manifest. With a stale SHA-1, the next Kubespray playbook run would
    /// restart the proxy. Call this after the restart: the kubelet needs an API server connection to replace a pod.
    async fn update_checksum(
        &self,
        context: &Context,
        args: &Args,
        config: &str,
    ) -> Result<(), ModuleError> {
        let layout = kube_layout(context, args).await?;
        let edit = |host: &Inspector<'_>, end: &str| {
            let path = format!("{}/{}.{end}", layout.manifest_dir, self.proxy.pod());
            let (sum, text) = (host.lines("sha1sum --", [config]).concat(), host.text(&path));
            let (new, (_, rest)) = (sum.get(..40)?, text.split_once("-cfg-checksum:")?);
            let old = rest.trim_start_matches([' ', '"', '\'']).get(..40)?;
            (old != new && hex::decode(old).is_ok()).then(|| (path, substitution(old, new)))
        };
        let read = |host: &Inspector<'_>| edit(host, "yml").or(edit(host, "yaml"));
        let Some((path, edit)) = inspect(context, &layout, None, read).await? else {
            return Ok(());
        };
        let script = self.script().set("path", &path).set("edit", &edit);
        let script = script
            .then(r#"old=$(mains); rewrite "$path" sed "$edit" "$path" && wait_for_new "$old""#);
        script.run(context, "updating the API proxy's manifest", "sed").await.map(drop)
    }

    /// Reloads the proxy if it can. Otherwise restarts it, and checks that it stays up: with an invalid configuration it
    /// exits immediately.
    async fn load(&self, context: &Context) -> Result<(), ModuleError> {
        let stays =
            "running=$(mains); sleep 2; [ -n \"$running\" ] && [ \"$(mains)\" = \"$running\" ]";
        let what = format!("loading the configuration of {}", self.proxy.pod());
        let reload = if self.restarts { "" } else { "reload; rc=$?; [ $rc = 2 ] || exit $rc" };
        let script = self.script().then(reload).then("restart || exit 1").then(stays);
        script.run(context, &what, "kill").await.map(drop)
    }
}

struct Found {
    proxy: Proxy,
    /// Whether systemd runs the proxy, rather than the kubelet.
    service: bool,
    /// The path of the configuration file, whose contents are in `text`.
    path: String,
    text: String,
}

/// Finds the host's proxy: a static pod, or else an haproxy or nginx service that acts as a load balancer.
async fn look(
    context: &Context,
    args: &Args,
    servers: &[Server],
) -> Result<Option<Found>, ModuleError> {
    let layout = kube_layout(context, args).await?;
    let config = given(args, "config")?;
    let found = async |proxy: Proxy, service, path: &str| {
        let path = config.clone().unwrap_or_else(|| path.to_owned());
        Ok(Some(Found { proxy, service, text: read(context, &path).await?, path }))
    };
    for proxy in [Proxy::Nginx, Proxy::HaProxy] {
        if layout.pods.iter().any(|pod| pod.stem() == Some(proxy.pod())) {
            return found(proxy, false, proxy.config()).await;
        }
    }
    let addresses: Vec<&str> = servers.iter().map(|it| it.address.as_str()).collect();
    let running = |host: &Inspector<'_>| host.running_balancer(&addresses);
    let Some((name, path)) = inspect(context, &layout, Some("balancer"), running).await? else {
        return Ok(None);
    };
    let proxy = if name == "nginx" { Proxy::Nginx } else { Proxy::HaProxy };
    found(proxy, true, path.as_deref().unwrap_or(proxy.config())).await
}

/// Returns whether the proxy last read its configuration file before that changed. Neither nginx nor haproxy reloads the
/// file by itself.
async fn is_outdated(context: &Context, proxy: Proxy, path: &str) -> Result<bool, ModuleError> {
    let script = HostScript::default()
        .set("PROCESS", proxy.process())
        .set("CONFIG", path)
        .then(&container_script())
        .then(include_str!("reload.sh"))
        .then("if started_before \"$CONFIG\" last_reader; then echo outdated; fi");
    let output = script.run(context, "inspecting the API proxy's process", "cat").await?;
    Ok(output.stdout_text().contains("outdated"))
}

/// Replaces the configuration, keeping its owner and mode, and saves the old file in the run's directory. The file is
/// overwritten in place, because a container that mounts the file rather than its directory would not see a rename. For
/// the `unit` of a load balancer, the same script validates the file and reloads the unit: if a run died between writing
/// and reloading, the next run could not tell that a reload is still due.
async fn replace(
    context: &Context,
    args: &Args,
    path: &str,
    text: &str,
    unit: &str,
) -> Result<(), ModuleError> {
    let files = |host: &Inspector<'_>| (unit == "haproxy").then(|| host.balancer_files(unit));
    let files =
        inspect(context, &Box::<KubeLayout>::default(), Some("balancer files"), files).await?;
    let script = HostScript::default()
        .set("SERVICE", unit)
        .set("files", &files.unwrap_or_default().join("\n"))
        .set("CONFIG", path)
        .set("directory", &run_directory(context, args)?)
        .then(include_str!("replace.sh"))
        .then(&if unit.is_empty() { String::new() } else { format!("{RELOAD} || put_back") });
    let input = Input::Bytes(text.as_bytes().to_vec().into());
    script.run_with(context, &format!("replacing {path}"), "cat", input).await.map(drop)
}

/// Parses `servers`, a list of `{name, address}`. `None` means that the servers stay unchanged.
fn servers(args: &Args) -> Result<Option<Vec<Server>>, ModuleError> {
    let wrong = |reason: String| ModuleError::Argument { name: "servers".to_owned(), reason };
    let list = match args.0.get("servers") {
        None | Some(Value::Null) => return Ok(None),
        Some(Value::Array(list)) if !list.is_empty() => list,
        Some(other) => {
            return Err(wrong(format!(
                "must be a non-empty list of `{{name: HOST, address: HOST:PORT}}`, not {other}"
            )));
        }
    };
    let usable = |text: &str| {
        !text.is_empty() && text.chars().all(|c| c.is_ascii_alphanumeric() || "-_.:[]".contains(c))
    };
    let server = |item: &Value| {
        let text = |key: &str| item.get(key)?.as_str().filter(|text| usable(text));
        let (name, address) = (text("name")?, text("address")?);
        let (_, port) = address.rsplit_once(':')?;
        port.parse::<u16>().ok()?;
        Some(Server { name: name.to_owned(), address: address.to_owned() })
    };
    let read = |item: &Value| {
        server(item)
            .ok_or_else(|| wrong(format!("has {item}, not `{{name: HOST, address: HOST:PORT}}`")))
    };
    list.iter().map(read).collect::<Result<Vec<_>, _>>().map(Some)
}
