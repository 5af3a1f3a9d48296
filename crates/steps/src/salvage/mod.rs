//! `salvage`: the changes on a host around the restore of a salvaged database, which itself is an ordinary restore.

use super::etcd_restore::EtcdRestore;
use super::etcd_service::EtcdService;
use super::host_repair::HostRepair;
use super::host_script::{HostScript, absolute, given};
use super::static_pod::container_script;
use super::{Args, Context, Module, ModuleError, Outcome, Parameter};
use rrecover_base::quote;
use rrecover_clients::etcdctl;
use rrecover_clients::kube_layout::{kube_layout, script_of};
use rrecover_probe::server_layout;
use rrecover_shell::PREAMBLE;
use rrecover_ssh::Input;
use rrecover_state::distribution::Distribution;
use rrecover_state::status::SalvageMarks;
use serde_json::{Value, json};

pub(super) struct Salvage;

/// Defines the shell function `fingerprint DATABASE LOG`.
pub const FINGERPRINT: &str = include_str!("fingerprint.sh");

const PARAMETERS: &[Parameter] = &[
    Parameter::required("state").one_of(&[
        "confirmed",
        "held",
        "released",
        "restored",
        "stopped",
        "undone",
    ]),
    Parameter::optional("database"),
    Parameter::optional("log"),
    Parameter::optional("fingerprint"),
    Parameter::optional("report"),
    Parameter::optional("server"),
    Parameter::optional("run"),
    Parameter::optional("data_dir"),
    Parameter::optional("token"),
    Parameter::optional("joined"),
    Parameter::optional("wait"),
];

/// A server with a damaged database ignores SIGTERM, and a clean exit would write its log into that database.
const KILL_SERVER: &str = r#"systemctl disable --quiet "$unit"
systemctl stop --no-block "$unit" || exit
systemctl kill --kill-who=main --signal=KILL "$unit" 2>/dev/null
systemctl stop "$unit" || exit
systemctl reset-failed "$unit" 2>/dev/null || :"#;

/// A server may still serve, so it is not stopped unless a copy of the files in the arguments fits, with 16 MiB for a log.
const HAS_ROOM: &str = r#"needed=$(($(du -Lkc -- "$@" 2>/dev/null | awk 'END { print $1 }') + 16384))
[ "$(free_bytes "${1%/*}")" -gt $((needed * 1024)) ] ||
    fail "${1%/*} needs $((needed / 1024 + 1)) MiB of free space; the database and its server were not changed""#;

#[async_trait::async_trait]
impl Module for Salvage {
    signature!("salvage", PARAMETERS);

    async fn run(&self, context: &Context, args: &Args) -> Result<Outcome, ModuleError> {
        let state = args.required_text("state")?;
        if context.check {
            return Ok(Outcome::changed(format!("would reach the state `{state}`")));
        }
        let task = Task { context, args };
        let done = match state.as_str() {
            "stopped" => task
                .stop()
                .await
                .map(|()| "stopped the datastore, whose files are as they were copied"),
            "held" => task.hold().await.map(|()| "stopped the controllers"),
            "released" => {
                let when =
                    if args.boolean("wait", true)? { "release ready" } else { "release now" };
                task.controllers(when).await.map(|()| "started the controllers")
            }
            "restored" => {
                task.marks(r#"rm -f "$pending""#, Input::Empty).await.map(|()| "noted the restore")
            }
            "confirmed" => {
                task.marks(r#"rm -f "$report""#, Input::Empty).await.map(|()| "removed the report")
            }
            _ => task.undo().await.map(|()| "put the damaged data back"),
        };
        done.map(Outcome::changed)
    }
}

struct Task<'a> {
    context: &'a Context,
    args: &'a Args,
}

impl Task<'_> {
    fn script() -> HostScript {
        HostScript::default().then(PREAMBLE)
    }

    async fn delegate(
        &self,
        context: &Context,
        module: &dyn Module,
        args: Value,
    ) -> Result<(), ModuleError> {
        let args = Args(args.as_object().cloned().unwrap_or_default());
        module.run(context, &args).await.map(drop)
    }

    /// Runs a command on the marks, of which each etcd of a host has its own.
    async fn marks(&self, command: &str, input: Input) -> Result<(), ModuleError> {
        let unit = etcdctl::paths(self.context, self.args)?.unit;
        let suffix = if unit == "etcd" { String::new() } else { format!("-{unit}") };
        let script = Self::script()
            .set("pending", &format!("{}{suffix}", SalvageMarks::PENDING))
            .set("report", &format!("{}{suffix}", SalvageMarks::REPORT))
            .then(&format!("umask 077 && mkdir -p \"${{report%/*}}\" && {command} && sync_disks \"${{report%/*}}\""));
        script
            .run_with(self.context, "writing the marks of the salvage", "touch", input)
            .await
            .map(drop)
    }

    async fn stop_datastore(&self) -> Result<(), ModuleError> {
        if given(self.args, "database")?.is_some() {
            self.marks(r#": >"$pending""#, Input::Empty).await?;
        }
        let Some(unit) = given(self.args, "server")? else {
            return self
                .delegate(self.context, &EtcdService, json!({"state": "stopped", "grace": 0}))
                .await;
        };
        let script = Self::script().set("unit", &unit).then(KILL_SERVER);
        script.run(self.context, "stopping the server", "systemctl stop").await.map(drop)
    }

    /// Ends the crash loop, and refuses if the datastore has logged anything since its files were copied.
    async fn stop(&self) -> Result<(), ModuleError> {
        let path = |name| absolute(name, &self.args.required_text(name)?).map(|it| quote(&it));
        if given(self.args, "server")?.is_some() {
            let files = format!("set -- {} {}", path("database")?, path("log")?);
            let script = Self::script().then(&files).then(HAS_ROOM);
            script.run(self.context, "checking the free space", "df").await?;
        }
        self.stop_datastore().await?;
        let script = Self::script().then(FINGERPRINT).then(&format!(
            "fingerprint {} {}",
            path("database")?,
            path("log")?
        ));
        let now = script.run(self.context, "reading the log", "cksum").await?.stdout_text();
        if now.trim() != self.args.required_text("fingerprint")? {
            return Err(ModuleError::Refused {
                reason: "the datastore has written to its files since they were copied; it is stopped now, and its \
                         files are unchanged"
                    .to_owned(),
                hint: "run the same command again, which takes a new copy".to_owned(),
            });
        }
        self.store_report().await
    }

    async fn hold(&self) -> Result<(), ModuleError> {
        self.store_report().await?;
        self.controllers("hold").await
    }

    /// Each host keeps the report, so that the state is known without the others.
    async fn store_report(&self) -> Result<(), ModuleError> {
        let Some(report) = given(self.args, "report")? else { return Ok(()) };
        self.marks(
            r#"cat >"$report.new" && mv "$report.new" "$report""#,
            Input::File(report.into()),
        )
        .await
    }

    async fn controllers(&self, call: &str) -> Result<(), ModuleError> {
        let (context, unit) = (self.context, etcdctl::paths(self.context, self.args)?.unit);
        let has_unit =
            Distribution::find(|it| it.server.as_ref().is_some_and(|server| server.unit == unit));
        let script = if let Some(own) =
            has_unit.and_then(|it| rrecover_shell::Scripts::of(it).salvage)
        {
            let server = server_layout(&*context.connection, context.run_as.clone(), &unit).await?;
            Self::script().set("unit", &unit).then(&server.variables()).then(own)
        } else {
            let layout = kube_layout(context, self.args).await?;
            let pod = "kube-controller-manager";
            let manifest = layout.pod(pod).map_or_default(|it| it.path.clone());
            let script = script_of(&layout).set("unit", "").set("manifest", &manifest);
            script.set("PROCESS", pod).set("WAIT", "120").then(&container_script())
        };
        let script = script.then(include_str!("controllers.sh")).then(call);
        script.run(context, "changing the controller manager", call).await.map(drop)
    }

    /// Stops the datastore, keeps its data, and puts back what the run `run` has replaced.
    async fn undo(&self) -> Result<(), ModuleError> {
        self.stop_datastore().await?;
        let argument = |name| self.args.required_text(name);
        let then = Context { run_id: argument("run")?, ..self.context.clone() };
        if let Some(unit) = given(self.args, "server")? {
            let of = json!({"kind": "database", "path": argument("database")?, "archive": "", "unit": unit});
            return self
                .delegate(&then, &HostRepair, json!({"fix": {"kind": "revert", "of": of}}))
                .await;
        }
        let token = argument("token")?;
        if self.args.boolean("joined", false)? {
            // Only data with the record of the restore is taken out.
            let records = r#""${report%/*}/restored""#;
            let record = format!("mkdir -p {records} && touch {records}/{}", quote(&token));
            self.marks(&record, Input::Empty).await?;
        }
        let args = json!({"state": "undone", "data_dir": argument("data_dir")?, "token": token});
        self.delegate(&then, &EtcdRestore, args).await
    }
}
