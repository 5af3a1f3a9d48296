//! `node_compare`: shows how a new node differs from its peer. It changes nothing, and finds what no step has carried over.
#![expect(clippy::redundant_closure_for_method_calls, reason = "a method has only one lifetime")]

use super::kube_install::OF_ONE_NODE;
use super::{Args, Context, Module, ModuleError, Outcome, Parameter};
use async_trait::async_trait;
use rrecover_clients::etcdctl;
use rrecover_clients::kube_layout::{inspect, kube_layout};
use rrecover_probe::parts::Parts;
use rrecover_probe::scrubber::redact_flag;
use std::collections::BTreeSet;

pub(super) struct NodeCompare;

/// The keywords of a description, each with its words in a message.
const KINDS: [(&str, &str); 7] = [
    ("unit", "enabled units"),
    ("port", "listening ports"),
    ("pod", "static pods"),
    ("flag", "kubelet flags"),
    ("firewall", "firewall"),
    ("open", "ports open in the firewall"),
    ("selinux", "SELinux"),
];

/// The kubelet's flags that differ on purpose.
const OWN_FLAGS: [&str; 3] = ["node-ip", "hostname-override", "pod-infra-container-image"];

const PARAMETERS: &[Parameter] = &[Parameter::required("from"), etcdctl::BIN_DIR];

#[async_trait]
impl Module for NodeCompare {
    signature!("node_compare", PARAMETERS);

    async fn run(&self, context: &Context, args: &Args) -> Result<Outcome, ModuleError> {
        let from = args.required_text("from")?;
        let peer = context.on(&from).await?;
        let (theirs, ours) = tokio::try_join!(describe(&peer, args), describe(context, args))?;
        let differences = differences((&from, &theirs), &ours);
        let message = match differences.as_slice() {
            [] => format!("is like `{from}`"),
            all => all.join("; "),
        };
        Ok(Outcome::ok(message).with("differences", differences))
    }
}

async fn describe(context: &Context, args: &Args) -> Result<Parts, ModuleError> {
    inspect(context, &*kube_layout(context, args).await?, None, |host| host.describe()).await
}

/// Describes each kind of property in which two results of [`describe`] differ.
fn differences((peer, theirs): (&str, &Parts), ours: &Parts) -> Vec<String> {
    let mut found = Vec::new();
    for (keyword, words) in KINDS {
        let [theirs, ours] = [theirs, ours].map(|parts| -> BTreeSet<String> {
            let shown = |value: String| if keyword == "flag" { flag(&value) } else { Some(value) };
            parts.values(keyword).into_iter().filter_map(shown).collect()
        });
        let only = |own: &BTreeSet<String>, other, place: &str| {
            let values: Vec<&str> = own.difference(other).map(String::as_str).collect();
            (!values.is_empty()).then(|| format!("{} only {place}", values.join(", ")))
        };
        let parts = [only(&theirs, &ours, &format!("on {peer}")), only(&ours, &theirs, "here")];
        let parts: Vec<String> = parts.into_iter().flatten().collect();
        found.extend((!parts.is_empty()).then(|| format!("{words}: {}", parts.join(", and "))));
    }
    found
}

/// Formats `NAME=VALUE` as a flag without secrets; `None` if it differs on purpose. Of a provider ID, only its presence counts.
fn flag(text: &str) -> Option<String> {
    let (name, value) = text.split_once('=')?;
    let value = if value.is_empty() { "true" } else { value };
    match name {
        "provider-id" => Some(format!("--{name}")),
        _ if OWN_FLAGS.contains(&name) || OF_ONE_NODE.contains(&name) => None,
        // One is a link to the other.
        _ => Some(format!("--{name}={}", redact_flag(name, &value.replace("/var/run/", "/run/")))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rrecover_ssh::LocalConnection;
    use rrecover_state::kube::paths::KubePaths;
    use rrecover_state::layout::KubeLayout;

    /// Describes a host on which scripts stand in for systemd, firewalld, SELinux and rpm.
    async fn described(open: &str, mode: &str, has_policy: bool, flags: &[&str]) -> Parts {
        let directory = tempfile::tempdir().unwrap();
        let firewall = format!(
            "case $* in --state) echo running ;; --get*) echo public ;; *--list-ports) echo {open} ;; esac"
        );
        for (name, code) in [
            ("firewall-cmd", firewall),
            ("getenforce", format!("echo {mode}")),
            ("rpm", has_policy.to_string()),
            ("systemctl", String::new()),
            ("ss", String::new()),
        ] {
            rrecover_testing::write_script(
                directory.path().join(name),
                &format!("#!/bin/sh\n{code}\n"),
            );
        }
        let layout =
            KubeLayout::declared(&KubePaths::default(), directory.path().to_str().unwrap());
        let host = LocalConnection::new("here");
        let parts =
            rrecover_probe::parts::inspect((&host, None), &layout, None, |it| it.describe());
        let mut parts = parts.await.unwrap();
        parts.add("flag", flags);
        parts
    }

    #[tokio::test]
    async fn a_closed_firewall_another_selinux_mode_and_a_missing_policy_are_shown() {
        let flags = ["node-ip=1", "a=/var/run/a", "token=hunter2hunter2"];
        let peer = described("22/tcp 10250/tcp 8472/udp", "Permissive", true, &flags).await;
        let own = described("22/tcp", "Enforcing", false, &["node-ip=2", "a=/run/a"]).await;
        assert_eq!(differences(("cp1", &own), &own), [] as [&str; 0]);
        assert_eq!(
            differences(("cp1", &peer), &own),
            [
                "kubelet flags: --token=*** only on cp1",
                "ports open in the firewall: 10250/tcp, 8472/udp only on cp1",
                "SELinux: container-selinux, permissive only on cp1, and enforcing only here",
            ]
        );
    }
}
