//! Parses the arguments of `kube_csr`.

use super::rules::{Nodes, Purpose};
use crate::args::{whole_number, wrong};
use crate::host_script::given;
use crate::{Args, ModuleError};
use jiff::Timestamp;
use rrecover_clients::kubectl::{node_name, timestamp};
use serde_json::Value;
use std::collections::BTreeSet;
use std::time::Duration;

/// The default deadline in seconds. OpenShift's procedure waits this long for the certificate requests of new hosts.
const DEADLINE: u64 = 600;

#[derive(Debug)]
pub(super) struct WantedApproval {
    /// The nodes whose requests may be approved, with their addresses. The addresses default to the Node object's.
    pub(super) nodes: Nodes,
    /// The kinds of certificate to wait for on every node.
    pub(super) wait_for: BTreeSet<Purpose>,
    pub(super) deadline: Duration,
    /// Only requests created at or after this time satisfy `wait_for`.
    since: Option<Timestamp>,
}

impl WantedApproval {
    pub(super) fn read(args: &Args) -> Result<Self, ModuleError> {
        let nodes = nodes(args)?;
        if nodes.is_empty() {
            return Err(wrong("nodes", "must list at least one node"));
        }
        let purpose = |word: &String| match word.trim() {
            "client" => Ok(Purpose::Client),
            "serving" => Ok(Purpose::Serving),
            other => {
                Err(wrong("wait_for", format!("must list `client` or `serving`, not `{other}`")))
            }
        };
        let since = given(args, "since")?.map(|text| time(text.trim())).transpose()?;
        Ok(Self {
            nodes,
            wait_for: args.words("wait_for")?.iter().map(purpose).collect::<Result<_, _>>()?,
            deadline: Duration::from_secs(whole_number(args, "deadline")?.unwrap_or(DEADLINE)),
            since,
        })
    }

    pub(super) fn waits(&self) -> bool {
        !self.wait_for.is_empty()
    }

    /// Returns whether a request was created at or after `since`. Always true if `since` is not set.
    pub(super) fn recent(&self, created: Option<Timestamp>) -> bool {
        self.since.is_none_or(|since| created.is_some_and(|created| created >= since))
    }
}

/// Parses `nodes`: a list of names, or a map from names to addresses.
fn nodes(args: &Args) -> Result<Nodes, ModuleError> {
    let Some(Value::Object(map)) = args.0.get("nodes") else {
        let names = args.words("nodes")?;
        let names = names.iter().map(|name| name.trim()).filter(|name| !name.is_empty());
        return names.map(|name| Ok((node_name("nodes", name)?, Vec::new()))).collect();
    };
    let mut nodes = Nodes::new();
    for name in map.keys() {
        let addresses = Args([("nodes".to_owned(), map[name].clone())].into_iter().collect());
        let addresses = addresses.words("nodes")?;
        let addresses = addresses.iter().map(|one| one.trim().to_owned());
        let addresses = addresses.filter(|one| !one.is_empty()).collect();
        nodes.insert(node_name("nodes", name)?, addresses);
    }
    Ok(nodes)
}

/// Parses seconds since 1970, or a time such as `2026-01-02T03:04:05Z`.
fn time(text: &str) -> Result<Timestamp, ModuleError> {
    let seconds = text.parse().ok().and_then(|seconds| Timestamp::from_second(seconds).ok());
    seconds.or_else(|| timestamp(text)).ok_or_else(|| {
        let how = "must be seconds since 1970, or a time like `2026-01-02T03:04:05Z`";
        wrong("since", format!("{how}, not `{text}`"))
    })
}
