//! `kube_addresses`: replaces the addresses of moved hosts and removed API servers in objects of all namespaces.
//!
//! ConfigMaps are changed first, then the pod templates of workloads. A changed ConfigMap gets an annotation, and a
//! workload that reads it gets the same annotation, which restarts its pods. This lets an interrupted run be resumed.

mod change;

use super::args::wrong;
use super::host_script::given;
use super::{Args, Context, Module, ModuleError, Outcome, Parameter};
use async_trait::async_trait;
use change::{Change, full_name, is_of_system};
use rrecover_clients::kubectl::{self, Answer, Kubectl};
use serde_json::Value;

pub(super) struct KubeAddresses;

const PARAMETERS: &[Parameter] = &[
    Parameter::optional("moved"),
    Parameter::optional("assigned"),
    Parameter::optional("gone"),
    Parameter::optional("successor"),
    Parameter::optional("applications"),
    kubectl::KUBECONFIG,
    kubectl::PORT,
    kubectl::BIN_DIR,
];

/// The API path, resource and kind of the objects to change, in the order in which they are changed.
const KINDS: [(&str, &str, &str); 4] = [
    ("/api/v1", "configmaps", "ConfigMap"),
    ("/apis/apps/v1", "daemonsets", "DaemonSet"),
    ("/apis/apps/v1", "deployments", "Deployment"),
    ("/apis/apps/v1", "statefulsets", "StatefulSet"),
];

const PAGE: usize = 250;
/// The maximum number of attempts to write an object that another client keeps changing.
const CONFLICTS: usize = 5;

#[async_trait]
impl Module for KubeAddresses {
    signature!("kube_addresses", PARAMETERS);

    fn preview(&self, _: &Args) -> Vec<String> {
        vec!["kubectl replace each ConfigMap and workload that contains an old address".to_owned()]
    }

    async fn run(&self, context: &Context, args: &Args) -> Result<Outcome, ModuleError> {
        let (kubectl, (mut elsewhere, mut in_system)) =
            (Kubectl::new(context, args).await?, wanted(args)?);
        let (mut changed, mut immutable, mut left) = (Vec::new(), Vec::new(), Vec::new());
        for (api, resource, kind) in KINDS {
            let mut next = Some(String::new());
            while let Some(token) = next {
                let path = format!("{api}/{resource}?limit={PAGE}&continue={token}");
                let list = kubectl.get(&path).await?;
                let list =
                    list.map_err(|answer| answer.error(&format!("cannot list {resource}")))?.value;
                next = list["metadata"]["continue"]
                    .as_str()
                    .filter(|it| !it.is_empty())
                    .map(str::to_owned);
                for object in list["items"].as_array().into_iter().flatten() {
                    let name = format!("{kind} {}", full_name(object));
                    let is_system =
                        is_of_system(object["metadata"]["namespace"].as_str().unwrap_or_default());
                    let new =
                        if is_system { in_system.apply(object) } else { elsewhere.apply(object) };
                    if !is_system && in_system.is_named_by(new.as_ref().unwrap_or(object)) {
                        left.push(name.clone());
                    }
                    let Some(new) = new else { continue };
                    if object["immutable"] == true {
                        immutable.push(name);
                        continue;
                    }
                    if !context.check {
                        let change = if is_system { &mut in_system } else { &mut elsewhere };
                        replace(&kubectl, (api, resource), new, change).await?;
                    }
                    changed.push(name);
                }
            }
        }
        let verb = if context.check { "would change" } else { "changed" };
        let mut outcome = match changed.as_slice() {
            [] => Outcome::ok("nothing to change"),
            names => Outcome::changed(format!("{verb} {}", names.join(", "))),
        };
        for (why, names) in [("immutable", &immutable), ("in application namespaces", &left)] {
            if !names.is_empty() {
                outcome.msg +=
                    &format!("; objects that keep an old address ({why}): {}", names.join(", "));
            }
        }
        Ok(outcome.with("changes", changed).with("immutable", immutable).with("left", left))
    }
}

/// Builds two sets of address replacements from the arguments: for application namespaces, then for system namespaces.
fn wanted(args: &Args) -> Result<(Change, Change), ModuleError> {
    if let Some(moved) = args.0.get("moved").filter(|moved| !moved.is_null()) {
        let assigned = args.words("assigned")?.len();
        let pairs = serde_json::from_value(moved.clone());
        return pairs
            .map(|pairs| {
                (Change::api_servers_moved(&pairs), Change::moved(pairs).while_assigned(assigned))
            })
            .map_err(|_| wrong("moved", "must map old addresses to new ones"));
    }
    let successor = given(args, "successor")?;
    let successor =
        successor.ok_or_else(|| wrong("successor", "is required unless `moved` is given"))?;
    let gone = args.words("gone")?;
    let of_applications = if args.boolean("applications", true)? { &gone[..] } else { &[] };
    Ok((Change::gone(of_applications, &successor), Change::gone(&gone, &successor)))
}

/// Writes a changed object. After a conflict, reads it again and reapplies the change.
async fn replace(
    kubectl: &Kubectl<'_>,
    (api, resource): (&str, &str),
    mut object: Value,
    change: &mut Change,
) -> Result<(), ModuleError> {
    let name = full_name(&object);
    let path = format!("{api}/namespaces/{}", name.replacen('/', &format!("/{resource}/"), 1));
    let failed = |answer: Answer| answer.error(&format!("cannot change {resource} {name}"));
    for _ in 0..CONFLICTS {
        match kubectl.put(&path, &object).await? {
            Ok(()) | Err(Answer::NotFound(_)) => return Ok(()),
            Err(Answer::Conflict(_)) => {}
            Err(answer) => return Err(failed(answer)),
        }
        let now = kubectl.get(&path).await?.map_err(failed)?.value;
        let Some(again) = change.apply(&now) else { return Ok(()) };
        object = again;
    }
    Err(failed(Answer::Conflict(format!("{CONFLICTS} times in a row"))))
}
