//! Implements `rke_nodes`, which removes nodes from the current state in RKE's state file.
//!
//! `rke up` recreates the etcd members of hosts that the file lists. After a restore, those members would form a
//! separate, empty cluster. Hosts that the file does not list join the existing cluster.

use super::{Args, Context, Module, ModuleError, Outcome, Parameter, failed, replace};
use async_trait::async_trait;
use serde_json::Value;
use std::path::PathBuf;

/// The module.
pub(crate) struct RkeNodes;

const PARAMETERS: &[Parameter] = &[Parameter::required("file"), Parameter::required("forget")];

#[async_trait]
impl Module for RkeNodes {
    signature!("rke_nodes", PARAMETERS);

    fn preview(&self, args: &Args) -> Vec<String> {
        let file = args.text("file").ok().flatten().unwrap_or_default();
        let hosts = args.list("forget").unwrap_or_default().join(", ");
        vec![format!("take {hosts} out of the current state in {file}, on this machine")]
    }

    async fn run(&self, context: &Context, args: &Args) -> Result<Outcome, ModuleError> {
        let file = PathBuf::from(args.required_text("file")?);
        let forget = args.list("forget")?;
        if !file.exists() {
            return Ok(Outcome::ok(format!("there is no {}", file.display())).with("missing", true));
        }
        let text = std::fs::read_to_string(&file).map_err(|error| failed(&file, &error))?;
        let mut state: Value =
            serde_json::from_str(&text).map_err(|error| failed(&file, &error))?;
        let nodes =
            state.pointer_mut("/currentState/rkeConfig/nodes").and_then(Value::as_array_mut);
        let Some(nodes) = nodes else { return Ok(Outcome::ok("the state file has no nodes yet")) };
        let before = nodes.len();
        nodes.retain(|node| {
            let is = |key: &str| {
                let name = node[key].as_str().unwrap_or_default().to_lowercase();
                forget.contains(&name)
            };
            !is("hostnameOverride") && !is("address")
        });
        if nodes.len() == before {
            return Ok(Outcome::ok("these hosts are not in the state file"));
        }
        let what = format!("{} out of the current state in RKE's state file", forget.join(", "));
        if context.check {
            return Ok(Outcome::changed(format!("would take {what}")));
        }
        let text = format!("{state:#}");
        replace(&file, |_| text.clone(), &context.run_dir)
            .map_err(|error| failed(&file, &error))?;
        Ok(Outcome::changed(format!("took {what}")))
    }
}
