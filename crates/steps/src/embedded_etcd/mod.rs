//! `embedded_etcd`: resets embedded etcd to one member (k3s, RKE2), or joins it to a cluster (k3s, RKE2, k0s).
//!
//! The server is started once with extra arguments and resets or joins etcd itself, so that its own state stays valid.
//! Before a reset, a copy of etcd's data is saved next to the data directory. Until a server has joined, it is held:
//! systemd does not start it without data, with which it would create a cluster of its own.

use super::host_script::{HostScript, absolute, given, path_or};
use super::{Args, Context, Module, ModuleError, Outcome, Parameter};
use async_trait::async_trait;
use rrecover_base::quote;
use rrecover_clients::{data_dir, etcdctl};
use rrecover_probe::server_layout;
use rrecover_shell::{CONTAINERS, PREAMBLE, adapt};
use rrecover_ssh::Input;
use rrecover_state::distribution::Distribution;
use rrecover_state::layout::start_command;

pub(super) struct EmbeddedEtcd;

const START: &str = include_str!("start.sh");

const PARAMETERS: &[Parameter] = &[
    Parameter::required("state").one_of(&["emptied", "held", "joined", "reset"]),
    Parameter::optional("server"),
    Parameter::optional("token_file"),
    Parameter::optional("snapshot"),
    Parameter::optional("data_dir"),
    Parameter::optional("aside"),
    etcdctl::UNIT,
];

#[async_trait]
impl Module for EmbeddedEtcd {
    signature!("embedded_etcd", PARAMETERS);

    fn preview(&self, args: &Args) -> Vec<String> {
        let unit = args.text("unit").ok().flatten();
        let servers = Distribution::find(|one| {
            one.server
                .as_ref()
                .is_some_and(|server| unit.as_ref().is_none_or(|it| it == server.unit))
        });
        let server = servers.and_then(|one| one.conventions().server.as_ref());
        let unit = unit.as_deref().or(server.map(|server| server.unit)).unwrap_or_default();
        match args.text("state").ok().flatten().as_deref() {
            Some("held") => return vec![format!("keep {unit} from starting without etcd's data")],
            Some("emptied") => return vec![format!("stop the containers that {unit} has started")],
            _ => {}
        }
        let program = server.map_or(unit, |server| server.command);
        let how = arguments(args).unwrap_or_default();
        vec![format!("systemctl stop {unit}"), format!("{program} … {how}")]
    }

    async fn run(&self, context: &Context, args: &Args) -> Result<Outcome, ModuleError> {
        let paths = etcdctl::paths(context, args)?;
        let data_dir = path_or(context, args, "data_dir", "etcd_data_dir", "")?;
        let state = args.required_text("state")?;
        let arguments = arguments(args)?;
        let result = match state.as_str() {
            "emptied" => format!("no container of {} runs", paths.unit),
            "held" => format!("{} does not create a cluster of its own", paths.unit),
            "reset" => "etcd is a new cluster of one member".to_owned(),
            _ => "the server has joined the cluster".to_owned(),
        };
        if context.check && matches!(&*state, "emptied" | "held") {
            return Ok(Outcome::changed(result));
        }
        if context.check {
            return Ok(Outcome::changed(format!("would start {} with {arguments}", paths.unit)));
        }
        let server =
            server_layout(&*context.connection, context.run_as.clone(), &paths.unit).await?;
        let starts = matches!(&*state, "joined" | "reset");
        let command = if starts { command_of(context, &paths.unit).await? } else { String::new() };
        HostScript::default()
            .set("unit", &paths.unit)
            .set("data_dir", &data_dir)
            .set("kept", &format!("{data_dir}.rrecover-{}", context.run_id))
            .set("run", &context.run_id)
            .set("aside", &given(args, "aside")?.unwrap_or_default())
            .set("snapshot", &given(args, "snapshot")?.unwrap_or_default())
            .set("state", &state)
            .set("token_file", &given(args, "token_file")?.unwrap_or_default())
            .set("arguments", &arguments)
            .then(PREAMBLE)
            .then(&server.variables())
            .then(&adapt::server())
            .then(CONTAINERS)
            .then(data_dir::PROCESS)
            .then(START)
            .run_with(
                context,
                "starting the server",
                &format!("systemctl start {}", paths.unit),
                Input::Bytes(command.into()),
            )
            .await?;
        Ok(Outcome::changed(result))
    }
}

/// Returns the command of a unit as its files have it, without the drop-in that an interrupted run has left.
async fn command_of(context: &Context, unit: &str) -> Result<String, ModuleError> {
    let show = format!("systemctl daemon-reload; systemctl cat -- {}", quote(unit));
    let files = context.sh(show).await?.stdout_text();
    let files = files
        .split("\n# /")
        .filter(|it| !it.lines().next().is_some_and(|it| it.ends_with("/rrecover.conf")));
    Ok(start_command(&Vec::from_iter(files).join("\n# /")).unwrap_or_default())
}

/// Returns the arguments to append to the server's command line in its systemd unit.
fn arguments(args: &Args) -> Result<String, ModuleError> {
    if args.required_text("state")? == "joined" {
        let server = || Ok(format!("--server={}", given(args, "server")?.unwrap_or_default()));
        return given(args, "token_file")?.map_or_else(server, |path| {
            Ok(format!("--token-file={}", absolute("token_file", &path)?))
        });
    }
    // The k3s or RKE2 server refuses to reset etcd while `--server` is set.
    let reset = "--server= --cluster-reset".to_owned();
    Ok(match given(args, "snapshot")? {
        Some(path) => {
            // Disable S3, or the server would treat the snapshot's path as the name of an S3 object.
            format!(
                "{reset} --etcd-s3=false --cluster-reset-restore-path={}",
                absolute("snapshot", &path)?
            )
        }
        None => reset,
    })
}
