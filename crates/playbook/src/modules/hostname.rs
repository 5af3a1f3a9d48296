//! Implements `hostname`, which sets the current and the persistent hostname.

use super::host_script::HostScript;
use super::seen::Seen;
use super::survey::{SYSTEM_PATH, Survey};
use super::{Args, Context, FACTS, Module, ModuleError, Outcome, Parameter};
use async_trait::async_trait;
use rrecover_ssh::Input;
use serde_json::json;

/// The module.
#[derive(Debug)]
pub(super) struct Hostname;

/// A name of the kernel is no longer, `HOST_NAME_MAX` of Linux.
const LONGEST: usize = 64;

const NAME_FILE: &str = "/etc/hostname";
const RED_HAT_FILE: &str = "/etc/sysconfig/network";

#[async_trait]
impl Module for Hostname {
    fn name(&self) -> &'static str {
        "hostname"
    }

    fn parameters(&self) -> &'static [Parameter] {
        const {
            &[
                Parameter::required("name"),
                Parameter::optional("use")
                    .one_of(&["generic", "debian", "systemd", "redhat", "alpine"]),
            ]
        }
    }

    async fn run(&self, context: &Context, args: &Args) -> Result<Outcome, ModuleError> {
        let name = wanted(args)?;
        let strategy = args.text("use")?;
        let survey = survey(strategy.as_deref());
        let seen = survey.send(context, "inspecting the host's name", "hostname").await?;
        let detected = if seen.has("static") { "systemd" } else { "debian" };
        let strategy = strategy.as_deref().unwrap_or(detected);
        let now = seen.text("uname -n");
        let later = match strategy {
            "systemd" => seen.text("static"),
            "redhat" => seen.lines(RED_HAT_FILE).find_map(|line| line.strip_prefix("HOSTNAME=")),
            _ => seen.text(NAME_FILE),
        };
        let later = later.map(str::trim);
        let changed = now != Some(&name) || (strategy != "generic" && later != Some(&name));
        let full =
            seen.said("hostname -f").map(str::trim).filter(|full| !changed && !full.is_empty());
        let full = full.unwrap_or(&name);
        let mut outcome = Outcome { changed, ..Outcome::default() };
        if changed && context.diff {
            let before = if now == Some(&name) { later } else { now };
            outcome.diff =
                format!("-hostname = {}\n+hostname = {name}\n", before.unwrap_or_default());
        }
        if changed && !context.check {
            change(context, strategy, &name, &seen).await?;
        }
        let (short, domain) = (name.split('.').next(), full.split_once('.').map(|(_, it)| it));
        let facts = json!({
            "ansible_hostname": short, "ansible_nodename": name, "ansible_fqdn": full,
            "ansible_domain": domain.unwrap_or_default(),
        });
        Ok(outcome.with("name", name.as_str()).with(FACTS, facts))
    }
}

/// Requests the current name, and the persistent one wherever the strategy may keep it.
fn survey(strategy: Option<&str>) -> Survey {
    let survey = Survey::new().run("uname -n").run("hostname -f");
    let of_systemd = |survey: Survey| survey.run_or_fail("static", "hostnamectl --static status");
    match strategy {
        None => survey
            .when("[ -d /run/systemd/system ] && program hostnamectl", of_systemd)
            .files([NAME_FILE]),
        Some("systemd") => of_systemd(survey),
        Some("redhat") => survey.run_or_fail(RED_HAT_FILE, &format!("cat {RED_HAT_FILE}")),
        Some("generic") => survey,
        Some(_) => survey.file_or_fail(NAME_FILE),
    }
}

/// Sets the persistent and the current name, and verifies the latter. A valid name needs no quoting.
async fn change(
    context: &Context,
    strategy: &str,
    name: &str,
    seen: &Seen,
) -> Result<(), ModuleError> {
    let mut stdin = Input::Empty;
    let set = format!("hostname {name}");
    let commands = match strategy {
        "systemd" => format!(
            "hostnamectl --pretty --static set-hostname {name} && \
             hostnamectl --transient set-hostname {name}"
        ),
        "redhat" => {
            let lines = seen.raw(RED_HAT_FILE).unwrap_or_default().lines();
            let kept = lines.filter(|line| !line.starts_with("HOSTNAME"));
            let kept: String = kept.flat_map(|line| [line, "\n"]).collect();
            stdin = Input::Bytes(format!("{kept}HOSTNAME={name}\n").into());
            format!("replace_file {RED_HAT_FILE} && {set}")
        }
        "generic" => set,
        _ => format!("echo {name} >{NAME_FILE} && {set}"),
    };
    let script = HostScript::default().then(SYSTEM_PATH).then(include_str!("replace_file.sh"));
    let script = script.then(&format!("{commands} && [ \"$(uname -n)\" = {name} ]"));
    script.run_with(context, "setting the hostname", "hostname", stdin).await?;
    Ok(())
}

fn wanted(args: &Args) -> Result<String, ModuleError> {
    let name = args.required_text("name")?;
    let usable = |c: char| c.is_ascii_alphanumeric() || "-._".contains(c);
    if name.is_empty() || name.starts_with(['-', '.']) || !name.chars().all(usable) {
        return Err(ModuleError::Argument {
            name: "name".to_owned(),
            reason: format!("is not a valid host name: `{name}`"),
        });
    }
    if name.len() > LONGEST {
        return Err(ModuleError::Argument {
            name: "name".to_owned(),
            reason: format!("cannot be longer than {LONGEST} characters"),
        });
    }
    Ok(name)
}
