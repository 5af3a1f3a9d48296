//! `kube_csr`: approves the certificate requests of expected nodes, and no others.
//!
//! The step runs on a control-plane host (docs/decisions/0019). An approval carries the resource version of the checked
//! request, so the API server rejects the approval if another request has since taken the same name.

mod arguments;
mod request;
mod rules;

#[cfg(test)]
#[cfg(feature = "test-hosts")]
mod tests;

pub(super) use request::Request;

use super::{Args, Context, Module, ModuleError, Outcome, Parameter};
use arguments::WantedApproval;
use async_trait::async_trait;
use rrecover_clients::kubectl::{self, Answer, Kubectl, POLL, Seen, items};
use rules::{Csr, Nodes, Purpose};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use tokio::time::Instant;

pub(super) struct KubeCsr;

const PARAMETERS: &[Parameter] = &[
    Parameter::required("nodes"),
    Parameter::optional("state").one_of(&["approved"]),
    Parameter::optional("wait_for"),
    Parameter::optional("since"),
    Parameter::optional("deadline"),
    kubectl::KUBECONFIG,
    kubectl::PORT,
    kubectl::BIN_DIR,
];

/// The CSR API, available since Kubernetes 1.19.
const PATH: &str = "/apis/certificates.k8s.io/v1/certificatesigningrequests";

#[async_trait]
impl Module for KubeCsr {
    signature!("kube_csr", PARAMETERS);

    fn preview(&self, _args: &Args) -> Vec<String> {
        vec![
            format!("kubectl get --raw {PATH}"),
            format!("kubectl replace --raw {PATH}/(the request's name)/approval"),
        ]
    }

    async fn run(&self, context: &Context, args: &Args) -> Result<Outcome, ModuleError> {
        let wanted = WantedApproval::read(args)?;
        let kubectl = Kubectl::new(context, args).await?;
        let mut task = Task { kubectl, wanted, approved: Vec::new(), check: context.check };
        task.approve().await
    }
}

struct Task<'a> {
    kubectl: Kubectl<'a>,
    wanted: WantedApproval,
    approved: Vec<Value>,
    check: bool,
}

#[derive(Default)]
struct Look {
    /// Pending requests that must not be approved, with the reason.
    refused: Vec<Value>,
    /// Maps the node and purpose of each approved request to whether its certificate was issued.
    answered: BTreeMap<(String, Purpose), bool>,
}

impl Task<'_> {
    /// Polls and approves until all awaited certificates are issued or the deadline passes.
    async fn approve(&mut self) -> Result<Outcome, ModuleError> {
        let end = Instant::now() + self.wanted.deadline;
        loop {
            let (look, missing) = match self.look().await? {
                Ok(look) => {
                    let missing = self.missing(&look);
                    (look, missing)
                }
                Err(answer) if self.check && answer.passes() => return Ok(blind(&answer)),
                Err(answer) if self.wanted.waits() && answer.passes() => {
                    (Look::default(), vec![answer.to_string()])
                }
                Err(answer) => return Err(answer.error("cannot inspect certificate requests")),
            };
            if missing.is_empty() || self.check {
                return Ok(self.outcome(look, &missing));
            }
            if Instant::now() + POLL > end {
                return Ok(self.too_late(look, &missing));
            }
            tokio::time::sleep(POLL).await;
        }
    }

    /// Lists the requests once, and approves those that pass the rules.
    async fn look(&mut self) -> Result<Result<Look, Answer>, ModuleError> {
        let seen = match self.kubectl.get(PATH).await? {
            Ok(seen) => seen,
            Err(answer) => return Ok(Err(answer)),
        };
        let objects: Vec<Value> =
            items("certificate requests", &seen.value).map_err(ModuleError::Failed)?;
        let nodes = match self.known_addresses(&objects).await? {
            Ok(nodes) => nodes,
            Err(answer) => return Ok(Err(answer)),
        };
        let mut look = Look::default();
        for object in objects {
            let csr = Csr::read(&object).map_err(ModuleError::Failed)?;
            let verdict = csr.judge(&nodes, seen.at);
            match verdict {
                Ok(whose) if csr.pending() => {
                    self.approve_one(&csr, whose, object, &seen, &mut look).await?;
                }
                Ok(whose) if csr.approved() && self.wanted.recent(csr.created) => {
                    let issued = look.answered.entry(whose).or_default();
                    *issued |= csr.issued;
                }
                Err(reason) if csr.pending() => look.refused.push(told(&csr, &reason)),
                Ok(_) | Err(_) => {}
            }
        }
        Ok(Ok(look))
    }

    /// Returns the expected nodes with their addresses. If the task lists no addresses for a node that requests a
    /// serving certificate, they are read from the Node object.
    async fn known_addresses(
        &self,
        objects: &[Value],
    ) -> Result<Result<Nodes, Answer>, ModuleError> {
        let mut nodes = self.wanted.nodes.clone();
        for (name, addresses) in &mut nodes {
            let asks = |object: &Value| {
                let csr = Csr::read(object);
                csr.is_ok_and(|csr| {
                    csr.purpose() == Some(Purpose::Serving)
                        && csr.requestor.strip_prefix("system:node:") == Some(name)
                })
            };
            if !addresses.is_empty() || !objects.iter().any(asks) {
                continue;
            }
            match self.kubectl.node(name).await? {
                Ok(Some(node)) => {
                    addresses.extend(node.addresses.into_iter().map(|(_, address)| address));
                }
                Ok(None) => {}
                Err(answer) => return Ok(Err(answer)),
            }
        }
        Ok(Ok(nodes))
    }

    async fn approve_one(
        &mut self,
        csr: &Csr,
        (node, purpose): (String, Purpose),
        object: Value,
        seen: &Seen,
        look: &mut Look,
    ) -> Result<(), ModuleError> {
        if !self.check {
            let path = format!("{PATH}/{}/approval", csr.name);
            let object = approval(object, &seen.at.to_string());
            match self.kubectl.put(&path, &object).await? {
                Ok(()) => {}
                // Another client changed or deleted the request; the next pass sees its new state.
                Err(answer @ (Answer::Conflict(_) | Answer::NotFound(_))) => {
                    look.refused.push(told(csr, &answer.to_string()));
                    return Ok(());
                }
                Err(answer) => {
                    return Err(answer.error(&format!("cannot approve `{}`", csr.name)));
                }
            }
        }
        self.approved.push(json!({"name": csr.name, "node": node, "kind": purpose.word()}));
        look.answered.entry((node, purpose)).or_default();
        Ok(())
    }

    fn missing(&self, look: &Look) -> Vec<String> {
        let mut missing = Vec::new();
        for node in self.wanted.nodes.keys() {
            for purpose in &self.wanted.wait_for {
                let word = purpose.word();
                match look.answered.get(&(node.clone(), *purpose)) {
                    Some(true) => {}
                    Some(false) => missing.push(format!(
                        "the {word} certificate of `{node}` is approved but not issued yet"
                    )),
                    None => {
                        missing.push(format!("`{node}` has not requested its {word} certificate"));
                    }
                }
            }
        }
        missing
    }

    fn outcome(&self, look: Look, missing: &[String]) -> Outcome {
        let names: Vec<String> = self
            .approved
            .iter()
            .map(|one| format!("{} certificate of {}", text(&one["kind"]), text(&one["node"])))
            .collect();
        let mut msg = match (names.is_empty(), self.check) {
            (true, _) => "there is nothing to approve".to_owned(),
            (false, false) => format!("approved: {}", names.join(", ")),
            (false, true) => format!("would approve: {}", names.join(", ")),
        };
        if !missing.is_empty() {
            msg.push_str(&format!("; would wait: {}", missing.join(", ")));
        }
        if !look.refused.is_empty() {
            msg.push_str(&format!("; not approved: {}", left(&look.refused)));
        }
        Outcome { changed: !self.approved.is_empty(), ..Outcome::ok(msg.clone()) }
            .with("msg", msg)
            .with("approved", self.approved.clone())
            .with("refused", look.refused)
    }

    fn too_late(&self, look: Look, missing: &[String]) -> Outcome {
        let left = if look.refused.is_empty() {
            String::new()
        } else {
            format!("; not approved: {}", left(&look.refused))
        };
        let msg = format!(
            "after {} s: {}{left}; a kubelet sends its request when it starts (`journalctl -u kubelet` on its \
             host), and `kube-controller-manager` issues approved certificates",
            self.wanted.deadline.as_secs(),
            missing.join(", ")
        );
        let outcome = self.outcome(look, &[]);
        Outcome { failed: true, ..outcome }.saying(msg)
    }
}

fn approval(mut object: Value, now: &str) -> Value {
    object["apiVersion"] = json!("certificates.k8s.io/v1");
    object["kind"] = json!("CertificateSigningRequest");
    object["status"]["conditions"] = json!([{
        "type": "Approved",
        "status": "True",
        "reason": "RrecoverApproved",
        "message": "An expected node asks for its own certificate.",
        "lastUpdateTime": now,
    }]);
    object
}

fn told(csr: &Csr, reason: &str) -> Value {
    json!({
        "name": csr.name,
        "requestor": csr.requestor,
        "signer": csr.signer,
        "reason": reason,
    })
}

fn left(refused: &[Value]) -> String {
    let one = |one: &Value| format!("{} ({})", text(&one["name"]), text(&one["reason"]));
    refused.iter().map(one).collect::<Vec<_>>().join(", ")
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// Returns the check-mode result for an unavailable API server. In a real run, an earlier step may restore the server.
fn blind(answer: &Answer) -> Outcome {
    let text = "not known until the earlier steps have run";
    Outcome::changed(format!("{text}: {answer}"))
        .with("approved", json!([]))
        .with("refused", json!([]))
}
