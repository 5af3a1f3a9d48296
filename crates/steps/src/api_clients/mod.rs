//! `api_clients`: points a node's kubeconfigs away from some API servers, and restarts the components that read them.

use super::args::{whole_number, wrong};
use super::host_script::run_directory;
use super::{Args, Context, Module, ModuleError, Outcome, Parameter};
use async_trait::async_trait;
use rrecover_clients::kube_layout::kube_script;
use rrecover_clients::{RELABEL, etcdctl};
use rrecover_model::url::host_of;

pub(super) struct ApiClients;

/// How long the server may take to answer with a valid certificate, in seconds. An API server rereads its certificate
/// at least once a minute.
const DEADLINE: u64 = 90;

const PARAMETERS: &[Parameter] = &[
    Parameter::required("server"),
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
        let pattern = gone
            .iter()
            .filter(|it| **it != server)
            .map(|it| it.replace('[', r"\[").replace('.', r"\."));
        let name = host_of(&server);
        let verifies = args.boolean("verify", true)? && !context.check;
        let script = kube_script(context, args)
            .await?
            .set("server", &server)
            .set("server_name", name)
            .set(
                "verify",
                if !verifies {
                    ""
                } else if name.parse::<std::net::IpAddr>().is_ok() {
                    "ip"
                } else {
                    "hostname"
                },
            )
            .set("limit", &whole_number(args, "deadline")?.unwrap_or(DEADLINE).to_string())
            .set("gone", &pattern.collect::<Vec<_>>().join("|"))
            .set("check", if context.check { "yes" } else { "no" })
            .set("directory", &run_directory(context, args)?);
        let script = script.then(RELABEL).then(include_str!("repoint.sh"));
        let output = script.run(context, "updating kubeconfigs", "sed").await?.stdout_text();
        let files: Vec<&str> = output.lines().collect();
        let verb = if context.check { "would point" } else { "pointed" };
        let outcome = match files.as_slice() {
            [] => Outcome::ok("no kubeconfig needs to change"),
            files => Outcome::changed(format!("{verb} {} to {server}", files.join(", "))),
        };
        Ok(outcome.with("files", files))
    }
}
