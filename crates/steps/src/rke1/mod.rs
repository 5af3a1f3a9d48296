//! Implements `rke_state`, which renews the certificates in the state file next to RKE's `cluster.yml`.
//!
//! `rke up` deploys the certificates to the hosts. The admin certificate is also renewed in the kubeconfig next to the
//! state file. Nothing else in the two files changes. The originals are kept in the run's directory on this machine.

mod nodes;
#[cfg(test)]
mod tests;

pub(crate) use nodes::RkeNodes;

use crate::certificate_reissue::{Certificates, signed};
use async_trait::async_trait;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use rrecover_base::units::RENEW_BEFORE_DAYS;
use rrecover_playbook::modules::args::whole_number;
use rrecover_playbook::modules::{Args, Context, Module, ModuleError, Outcome, Parameter};
use rrecover_probe::certificate;
use rrecover_state::kube::certificates::Issuer;
use rrecover_state::kube::status::Certificate;
use serde_json::Value;
use std::io::Write as _;
use std::path::{Path, PathBuf};

/// The module.
pub(crate) struct RkeState;

const PARAMETERS: &[Parameter] =
    &[Parameter::required("file"), Parameter::required("authorities"), Parameter::optional("days")];

#[async_trait]
impl Module for RkeState {
    signature!("rke_state", PARAMETERS);

    fn preview(&self, args: &Args) -> Vec<String> {
        let file = args.text("file").ok().flatten().unwrap_or_default();
        vec![format!("write renewed certificates into {file}, on this machine")]
    }

    async fn run(&self, context: &Context, args: &Args) -> Result<Outcome, ModuleError> {
        let file = PathBuf::from(args.required_text("file")?);
        if !file.exists() {
            return Ok(Outcome::ok(format!("there is no {}", file.display())).with("missing", true));
        }
        let text = std::fs::read_to_string(&file).map_err(|error| failed(&file, &error))?;
        let state: Value = serde_json::from_str(&text).map_err(|error| failed(&file, &error))?;
        let old = due(&state, whole_number(args, "days")?.unwrap_or(RENEW_BEFORE_DAYS.into()));
        if old.is_empty() {
            return Ok(Outcome::ok("no certificate in the state file expires soon"));
        }
        let names = old.keys().cloned().collect::<Vec<_>>().join(", ");
        if context.check {
            return Ok(Outcome::changed(format!("would renew {names}")));
        }
        let new = signed(context, args, old.clone()).await?;
        let exchange = |text: &str| {
            old.iter().fold(text.to_owned(), |text, (name, old)| exchanged(&text, old, &new[name]))
        };
        // The state file is last, because a run that is resumed looks only at that.
        for path in kubeconfigs(&file).iter().chain([&file]) {
            replace(path, exchange, &context.run_dir).map_err(|error| failed(path, &error))?;
        }
        Ok(Outcome::changed(format!("renewed {names}")))
    }
}

/// Finds the administrator's kubeconfig, which RKE names after its own file, whatever its extension.
fn kubeconfigs(state: &Path) -> Vec<PathBuf> {
    let stem = format!("kube_config_{}", state.file_stem().unwrap_or_default().to_string_lossy());
    let directory = std::fs::read_dir(state.with_file_name(".")).into_iter().flatten().flatten();
    let is_named =
        |path: &PathBuf| path.file_stem().is_some_and(|it| *it == *stem) && path.is_file();
    directory.map(|entry| entry.path()).filter(is_named).collect()
}

/// The certificates in the desired and current state that expire within `days` days, except CAs.
fn due(state: &Value, days: u64) -> Certificates {
    let mut due = Certificates::new();
    let now = jiff::Timestamp::now().as_second();
    let seconds = i64::try_from(days).unwrap_or(i64::MAX).saturating_mul(86_400);
    for part in ["desiredState", "currentState"] {
        for (name, entry) in state[part]["certificatesBundle"].as_object().into_iter().flatten() {
            let Some(pem) = entry["certificatePEM"].as_str().filter(|pem| !pem.is_empty()) else {
                continue;
            };
            let found = certificate(&format!("/etc/kubernetes/ssl/{name}.pem"), pem);
            let ends =
                |one: &Certificate| one.issuer() == Issuer::Installer && one.is_due(now, seconds);
            // Both states have the same ones, unless somebody was about to change them.
            if found.iter().any(ends) && due.values().all(|known| known != pem) {
                let known = due.contains_key(name);
                let key = if known { format!("{name} of {part}") } else { name.clone() };
                due.insert(key, pem.to_owned());
            }
        }
    }
    due
}

/// Replaces the certificate `old` with `new`, both as a JSON string and as base64 in kubeconfigs.
fn exchanged(text: &str, old: &str, new: &str) -> String {
    let json = |pem: &str| Value::from(pem).to_string().trim_matches('"').to_owned();
    text.replace(&json(old), &json(new)).replace(&STANDARD.encode(old), &STANDARD.encode(new))
}

/// Rewrites a file atomically, keeping its mode. The original is saved in `run_dir`.
fn replace(path: &Path, change: impl Fn(&str) -> String, run_dir: &Path) -> std::io::Result<()> {
    std::fs::copy(path, run_dir.join(path.file_name().unwrap_or_default()))?;
    let mut new = tempfile::NamedTempFile::new_in(path.parent().unwrap_or(Path::new("/")))?;
    new.write_all(change(&std::fs::read_to_string(path)?).as_bytes())?;
    new.as_file().set_permissions(std::fs::metadata(path)?.permissions())?;
    new.as_file().sync_all()?;
    new.persist(path)?;
    Ok(())
}

fn failed(path: &Path, error: &impl std::fmt::Display) -> ModuleError {
    ModuleError::Failed(format!("`{}`: {error}", path.display()))
}
