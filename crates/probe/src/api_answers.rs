//! Parses the output of `api.sh`: what a host's own API server has answered.

use super::sections::Sections;
use super::{components, objects};
use crate::scrubber::redact_quote;
use rrecover_state::kube::facts::{ApiFacts, DryRun};
use rrecover_state::kube::status::ApiView;
use rrecover_state::layout::KubeLayout;

/// Parses the checks that explain a failure, and the clients with which the server was reached.
pub(super) fn facts(sections: &Sections<'_>) -> ApiFacts {
    let webhooks = sections.lines("webhooks").iter().filter_map(|line| line.split_once('\t'));
    ApiFacts {
        admin_error: admin_error(sections),
        write: sections.get("write").map(dry_run),
        webhooks: webhooks.map(|(hook, of)| (hook.to_owned(), of.to_lowercase())).collect(),
        token_keys: super::files::token_keys(&sections.lines("token_keys").concat()),
        revision: objects::revision(sections),
        kubectl: sections.owned("kubectl"),
        server_kubectl: sections.owned("server_kubectl"),
    }
}

/// Parses the exit code and output of the `/readyz` request, and the results of the API queries after that request.
pub(super) fn view(
    lines: &[&str],
    sections: &Sections<'_>,
    layout: &KubeLayout,
) -> Result<ApiView, String> {
    let said = lines.get(1..).unwrap_or_default();
    let checks = |mark: &str| -> Vec<String> {
        let text = said.join("\n");
        text.split(mark).skip(1).map(|rest| first_word(rest).to_owned()).collect()
    };
    if !said.iter().any(|line| line.contains("[+]")) {
        let last = said.iter().rev().find(|line| !line.trim().is_empty());
        return Err(last.map_or("no answer in time", |line| line.trim()).to_owned());
    }
    let listed = |name: &str| sections.get(name).and_then(|lines| lines.split_first());
    let nodes = objects::nodes(sections);
    let mut components = components::read(sections, nodes.as_deref());
    // A controller without leader election may have left a Lease behind.
    if let Some(all) = &mut components {
        all.outages.retain(|it| !layout.without_lease.contains(&it.name));
    }
    Ok(ApiView {
        failing: checks("[-]"),
        cluster_uid: objects::of_system(sections, "uid"),
        components,
        nodes,
        pending_csrs: listed("csrs")
            .map(|(_, lines)| lines.iter().filter(|line| **line == "pending").count()),
    })
}

fn first_word(text: &str) -> &str {
    text.split_whitespace().next().unwrap_or_default()
}

/// Returns kubectl's error if it is about the kubeconfig, or if the API server answered another kubeconfig.
fn admin_error(sections: &Sections<'_>) -> Option<String> {
    const OF_CLIENT: [&str; 6] = [
        "(Forbidden)",
        "logged in",
        "error loading config",
        "Username",
        "invalid configuration",
        "the host has no ",
    ];
    let error = sections.lines("admin_error").concat();
    let other_works = sections.lines("super_admin").first() == Some(&"0");
    (other_works || OF_CLIENT.iter().any(|text| error.contains(text))).then(|| redact_quote(&error))
}

/// Parses kubectl's exit code and output.
fn dry_run(lines: &[&str]) -> DryRun {
    let error = lines.get(1..).unwrap_or_default().join(" ");
    let has = |texts: &[&str]| texts.iter().any(|text| error.contains(text));
    let text = || {
        let call = error.find("failed calling webhook").unwrap_or(0);
        redact_quote(error[call..].trim())
    };
    match lines.first() {
        Some(&"0") => DryRun::Admitted,
        _ if has(&["failed calling webhook"]) => DryRun::Failed(text()),
        _ if has(&["denied", "(Forbidden)", "is invalid", "dry run"]) => DryRun::Denied(text()),
        _ if error.contains("from server") && !has(&["(Timeout)"]) => DryRun::Failed(text()),
        _ => DryRun::Unanswered,
    }
}
