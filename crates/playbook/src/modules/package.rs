//! Implements `package`, which manages software with the host's package manager.

use super::apt::Apt;
use super::host_script::HostScript;
use super::seen::Seen;
use super::survey::{C_LOCALE, FAILED, SUCCEEDED, SYSTEM_PATH, Survey};
use super::{Args, Context, Module, ModuleError, Outcome, Parameter};
use async_trait::async_trait;
use rrecover_base::quote;
use serde_json::{Map, json};

/// The module.
#[derive(Debug)]
pub(super) struct Package;

const INSTALLERS: &[&str] = &["auto", "apt", "dnf", "dnf5", "yum", "zypper", "apk"];

#[async_trait]
impl Module for Package {
    fn name(&self) -> &'static str {
        "package"
    }

    fn parameters(&self) -> &'static [Parameter] {
        const {
            &[
                Parameter::required("name").or(&["pkg"]),
                Parameter::optional("state").one_of(&[
                    "present",
                    "installed",
                    "latest",
                    "absent",
                    "removed",
                ]),
                Parameter::optional("use").one_of(INSTALLERS),
                Parameter::optional("update_cache"),
                Parameter::optional("cache_valid_time"),
            ]
        }
    }

    async fn run(&self, context: &Context, args: &Args) -> Result<Outcome, ModuleError> {
        let wanted = WantedPackages::read(args)?;
        let installer = match args.text("use")?.filter(|name| name != "auto") {
            Some(name) => name,
            None => installer(context).await?,
        };
        if installer == "apt" {
            let mut apt = Map::new();
            apt.insert("package".to_owned(), json!(wanted.names));
            apt.insert("state".to_owned(), json!(wanted.state));
            for name in ["update_cache", "cache_valid_time"] {
                apt.extend(args.0.get(name).map(|value| (name.to_owned(), value.clone())));
            }
            return Apt.run(context, &Args(apt)).await;
        }
        if args.0.contains_key("cache_valid_time") {
            return Err(ModuleError::Argument {
                name: "cache_valid_time".to_owned(),
                reason: format!("only works with `apt`, not with `{installer}`"),
            });
        }
        let mut outcome = Outcome::default();
        if wanted.update && !context.check {
            let command = match installer.as_str() {
                "apk" => "apk update".to_owned(),
                "zypper" => "zypper -n refresh".to_owned(),
                dnf => format!("{dnf} -q makecache"),
            };
            act(context, &command, &mut outcome).await?;
        }
        let seen =
            wanted.survey(&installer).send(context, "inspecting packages", &installer).await?;
        let names = wanted.names.iter().filter(|name| wanted.differs(&installer, &seen, name));
        let names: Vec<String> = names.map(|name| quote(name)).collect();
        outcome.changed = !names.is_empty();
        if outcome.changed && !context.check {
            act(context, &wanted.command(&installer, &names.join(" ")), &mut outcome).await?;
        }
        Ok(outcome)
    }
}

/// Runs a command of the package manager, and appends its output to the outcome.
async fn act(context: &Context, command: &str, outcome: &mut Outcome) -> Result<(), ModuleError> {
    let script = HostScript::default().then(SYSTEM_PATH).then(C_LOCALE).then(command);
    let output = script.run(context, "changing packages", command).await?;
    outcome.stdout.push_str(&output.stdout_text());
    outcome.stderr.push_str(&output.stderr_text());
    Ok(())
}

struct WantedPackages {
    names: Vec<String>,
    state: &'static str,
    update: bool,
}

impl WantedPackages {
    fn read(args: &Args) -> Result<Self, ModuleError> {
        let items = args.list("name")?;
        let names = items.iter().flat_map(|item| item.split(',')).map(|it| it.trim().to_owned());
        let names: Vec<String> = names.filter(|name| !name.is_empty()).collect();
        if names.is_empty() || names.iter().any(|name| name.starts_with('-') || name.contains('\n'))
        {
            return Err(ModuleError::Argument {
                name: "name".to_owned(),
                reason: "must be a list of packages".to_owned(),
            });
        }
        let state = match args.text("state")?.as_deref() {
            Some("absent" | "removed") => "absent",
            Some("latest") => "latest",
            _ => "present",
        };
        Ok(Self { names, state, update: args.boolean("update_cache", false)? })
    }

    /// Requests whether each package is installed and, for `latest`, whether it has an update.
    fn survey(&self, installer: &str) -> Survey {
        self.names.iter().fold(Survey::new(), |survey, name| {
            let (record, word) = (format!("installed {name}"), quote(name));
            let query =
                |survey: Survey, command| survey.run_named(&record, &format!("{command} {word}"));
            let survey = match installer {
                "apk" => query(survey, "apk info -e"),
                _ => query(survey, "rpm -q --whatprovides").when(FAILED, |it| query(it, "rpm -q")),
            };
            let update = match installer {
                _ if self.state != "latest" => return survey,
                "apk" => format!("apk add -u --simulate {word}"),
                "zypper" => format!("zypper -n update --dry-run {word}"),
                dnf => format!("{dnf} -q check-update {word}"),
            };
            survey.when(SUCCEEDED, |survey| survey.run_named(&format!("update {name}"), &update))
        })
    }

    /// Whether a package is not in the desired state.
    fn differs(&self, installer: &str, seen: &Seen, name: &str) -> bool {
        let installed = seen.said(&format!("installed {name}")).is_some();
        let update = format!("update {name}");
        match (self.state, installer) {
            ("absent", _) => installed,
            _ if !installed => true,
            ("present", _) => false,
            // apk numbers its steps: `(1/2) Upgrading …`.
            (_, "apk") => seen.lines(&update).any(|line| line.starts_with('(')),
            (_, "zypper") => !seen.lines(&update).any(|line| line.starts_with("Nothing to do")),
            _ => seen.text(&format!("exit {update}")) == Some("100"),
        }
    }

    /// The command that brings packages into the desired state.
    fn command(&self, installer: &str, names: &str) -> String {
        match (installer, self.state) {
            ("apk", "absent") => format!("apk del {names}"),
            ("apk", "latest") => format!("apk add -u {names}"),
            ("apk", _) => format!("apk add {names}"),
            ("zypper", "absent") => format!("zypper -n remove {names}"),
            ("zypper", "latest") => {
                format!("zypper -n install {names} && zypper -n update {names}")
            }
            ("zypper", _) => format!("zypper -n install {names}"),
            (dnf, "absent") => format!("{dnf} -y remove {names}"),
            (dnf, _) => format!("{dnf} -y install {names}"),
        }
    }
}

/// What installs packages on the host.
async fn installer(context: &Context) -> Result<String, ModuleError> {
    let survey = Survey::new().programs(["apt-get", "dnf5", "dnf", "yum", "zypper", "apk"]);
    let seen = survey.send(context, "searching for a package manager", "command -v").await?;
    match seen.names("program ").next() {
        None => Err(ModuleError::Refused {
            reason: "the host has none of apt, dnf, yum, zypper and apk".to_owned(),
            hint: "install the software with `command` and the host's own tools".to_owned(),
        }),
        Some("apt-get") => Ok("apt".to_owned()),
        Some(name) => Ok(name.to_owned()),
    }
}
