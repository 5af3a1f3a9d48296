//! `api_clients`: points a node's kubeconfigs away from some API servers, and restarts the components that read them.

use super::args::{whole_number, wrong};
use super::host_script::run_directory;
use super::{Args, Context, Module, ModuleError, Outcome, Parameter};
use async_trait::async_trait;
use rrecover_base::quote;
use rrecover_clients::etcdctl;
use rrecover_clients::kube_layout::{inspect, kube_layout, script_of};
use rrecover_clients::kubectl::quoted;
use rrecover_probe::parts::Inspector;
use rrecover_probe::try_as_kubelet;
use rrecover_shell::substitution;
use rrecover_state::kube::adapt::file_name;
use rrecover_state::kube::edge::Stage;
use rrecover_state::kube::kubeconfig;
use rrecover_state::layout::KubeLayout;
use rrecover_state::url::host_of;
use std::collections::BTreeSet;
use std::net::IpAddr;

pub(super) struct ApiClients;

/// How long the server may take to answer with a valid certificate, in seconds. An API server rereads its certificate
/// at least once a minute.
const DEADLINE: u64 = 90;

const PARAMETERS: &[Parameter] = &[
    Parameter::required("server"),
    Parameter::optional("state").one_of(&["present", "reverted"]),
    Parameter::optional("gone"),
    Parameter::optional("verify"),
    Parameter::optional("deadline"),
    Parameter::optional("kube_config_dir"),
    Parameter::optional("remote_dir"),
    etcdctl::BIN_DIR,
];

#[async_trait]
impl Module for ApiClients {
    signature!("api_clients", PARAMETERS);

    async fn run(&self, context: &Context, args: &Args) -> Result<Outcome, ModuleError> {
        let (server, gone) = (args.required_text("server")?, args.words("gone")?);
        let is_server = |text: &String| {
            text.contains(':')
                && text.chars().all(|it| it.is_ascii_alphanumeric() || "._-:[]".contains(it))
        };
        if let Some(other) = gone.iter().chain([&server]).find(|it| !is_server(it)) {
            return Err(wrong(
                "server",
                format!("and each of `gone` must be HOST:PORT, not `{other}`"),
            ));
        }
        let gone = Vec::from_iter(gone.iter().filter(|it| **it != server).map(String::as_str));
        let layout = kube_layout(context, args).await?;
        let reverts = args.text("state")?.is_some_and(|it| it == "reverted");
        if args.boolean("verify", true)? && !context.check && !reverts {
            let limit = whole_number(args, "deadline")?.unwrap_or(DEADLINE);
            must_answer(context, &layout, &server, limit).await?;
        }
        let change = (!reverts).then_some((&*gone, &*server));
        let calls = inspect(context, &layout, None, |host| calls(host, &layout, change)).await?;
        let script = script_of(&layout)
            .set("check", if context.check { "yes" } else { "no" })
            .set("directory", &run_directory(context, args)?)
            .then(include_str!("repoint.sh"))
            .then(&calls);
        let output = script.run(context, "updating kubeconfigs", "sed").await?.stdout_text();
        let files: Vec<&str> = output.lines().collect();
        let verb = if context.check { "would point" } else { "pointed" };
        let outcome = match files.as_slice() {
            [] => Outcome::ok("no kubeconfig needs to change"),
            files if reverts => Outcome::changed(format!("put {} back", files.join(", "))),
            files => Outcome::changed(format!("{verb} {} to {server}", files.join(", "))),
        };
        Ok(outcome.with("files", files))
    }
}

/// Returns the calls of `repoint.sh` that replace the servers that are gone with another; without a `change`, those
/// that put the old files back.
fn calls(host: &Inspector<'_>, layout: &KubeLayout, change: Option<(&[&str], &str)>) -> String {
    let (kubelet, mut seen) = (host.real_path(&layout.kubelet_kubeconfig), BTreeSet::new());
    let paths = host.passing("-f", &format!("{}/*.conf", layout.config_dir)).into_iter();
    let call = |path: &str| {
        let (file, text) = (host.real_path(path), host.public_text(path)?);
        let restart = match file_name(path) {
            _ if file == kubelet => "systemctl restart kubelet",
            "controller-manager.conf" => "pkill -x kube-controller || :",
            "scheduler.conf" => "pkill -x kube-scheduler || :",
            _ => ":",
        };
        let words = quoted(&[path, &file, restart]);
        seen.insert(file).then_some(())?;
        let Some((gone, server)) = change else { return Some(format!("revert {words}\n")) };
        let edit = |line: &str| {
            let url = kubeconfig::values(line, "server").pop()?;
            let old = url.strip_prefix("https://")?.trim_end_matches('/');
            gone.contains(&old).then(|| substitution(line, &line.replacen(old, server, 1)))
        };
        let script: String = text.lines().filter_map(edit).collect();
        (!script.is_empty()).then(|| format!("point {words} {}\n", quote(&script)))
    };
    paths.chain([&*layout.kubelet_kubeconfig, "/root/.kube/config"]).filter_map(call).collect()
}

/// Waits up to `limit` seconds until `server` answers with the cluster's certificate. Refuses if the kubelet's proxy
/// does not let it through.
async fn must_answer(
    context: &Context,
    layout: &KubeLayout,
    server: &str,
    limit: u64,
) -> Result<(), ModuleError> {
    let name = host_of(server);
    let trusted =
        inspect(context, layout, None, |it| it.kubelet_certificates("certificate-authority"));
    let script = script_of(layout)
        .set("trusted", &trusted.await?.join("\n"))
        .set("server", server)
        .set("server_name", name)
        .set("verify", if name.parse::<IpAddr>().is_ok() { "ip" } else { "hostname" })
        .set("limit", &limit.to_string());
    script.then(include_str!("answers.sh")).run(context, "trying the API", "openssl").await?;
    let url = format!("https://{server}");
    let edge = try_as_kubelet(&*context.connection, context.run_as.clone(), layout, &url).await;
    // Any other failure is one of the kubelet's credentials, whichever server it asks.
    let Some(edge) = edge.filter(|it| it.stage == Stage::Proxy) else { return Ok(()) };
    Err(ModuleError::Refused {
        reason: format!(
            "the kubelet could not use {server}, so no kubeconfig was changed: {}",
            edge.describe()
        ),
        hint: format!(
            "add {name} to `NO_PROXY` in the kubelet's environment, restart the kubelet, then run the same command again"
        ),
    })
}
