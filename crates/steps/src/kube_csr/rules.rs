//! Decides which certificate requests may be approved. Does no I/O.

use super::request::{Name, Request};
use jiff::Timestamp;
use rrecover_clients::kubectl::timestamp;
use rrecover_state::distribution::Distribution;
use serde::Deserialize;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

/// The maximum age of a request in seconds, so that stale requests are never approved.
const OLDEST: i64 = 3600;
/// The allowed clock skew between control-plane hosts, in seconds.
const SKEW: i64 = 60;

/// The user name prefix of bootstrap tokens, with which a node requests its first certificate.
const BOOTSTRAP_TOKEN: &str = "system:bootstrap:";

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Purpose {
    /// The kubelet's client certificate for the API server.
    Client,
    /// The kubelet's serving certificate.
    Serving,
}

impl Purpose {
    /// Returns the purpose's name, as used in task arguments and results.
    pub(super) fn word(self) -> &'static str {
        match self {
            Self::Client => "client",
            Self::Serving => "serving",
        }
    }

    fn of(signer: &str) -> Option<Self> {
        match signer {
            "kubernetes.io/kube-apiserver-client-kubelet" => Some(Self::Client),
            "kubernetes.io/kubelet-serving" => Some(Self::Serving),
            _ => None,
        }
    }

    fn usage(self) -> &'static str {
        match self {
            Self::Client => "client auth",
            Self::Serving => "server auth",
        }
    }
}

#[derive(Debug, Clone)]
pub(super) struct Csr {
    pub(super) name: String,
    pub(super) signer: String,
    pub(super) requestor: String,
    usages: BTreeSet<String>,
    pub(super) created: Option<Timestamp>,
    request: String,
    conditions: Vec<String>,
    pub(super) issued: bool,
}

/// The nodes whose requests may be approved, each with its addresses.
pub(super) type Nodes = BTreeMap<String, Vec<String>>;

#[derive(Deserialize)]
struct Object {
    metadata: Metadata,
    spec: Spec,
    #[serde(default)]
    status: Status,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Metadata {
    name: String,
    creation_timestamp: Option<String>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Spec {
    request: String,
    #[serde(default)]
    signer_name: String,
    #[serde(default)]
    username: String,
    #[serde(default)]
    usages: BTreeSet<String>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Status {
    conditions: Vec<Condition>,
    certificate: Option<String>,
}

#[derive(Deserialize)]
struct Condition {
    #[serde(rename = "type")]
    kind: String,
}

impl Csr {
    /// Parses one item of a CertificateSigningRequest list.
    pub(super) fn read(value: &Value) -> Result<Self, String> {
        let object = Object::deserialize(value)
            .map_err(|error| format!("cannot parse a certificate request: {error}"))?;
        let created = object.metadata.creation_timestamp;
        Ok(Self {
            name: object.metadata.name,
            signer: object.spec.signer_name,
            requestor: object.spec.username,
            usages: object.spec.usages,
            created: created.as_deref().and_then(timestamp),
            request: object.spec.request,
            conditions: object.status.conditions.into_iter().map(|one| one.kind).collect(),
            issued: object.status.certificate.is_some_and(|text| !text.is_empty()),
        })
    }

    /// Returns whether the request is still undecided: it has no conditions.
    pub(super) fn pending(&self) -> bool {
        self.conditions.is_empty()
    }

    /// Returns whether the request was approved and has no other condition.
    pub(super) fn approved(&self) -> bool {
        self.conditions == ["Approved"]
    }

    /// Returns the certificate's purpose, derived from its signer name.
    pub(super) fn purpose(&self) -> Option<Purpose> {
        Purpose::of(&self.signer)
    }

    /// Returns the node and purpose if the request may be approved, or else the reason why not.
    pub(super) fn judge(&self, nodes: &Nodes, now: Timestamp) -> Result<(String, Purpose), String> {
        let purpose = self.purpose().ok_or_else(|| {
            format!("the request's signer `{}` is not a kubelet signer", self.signer)
        })?;
        self.young_enough(now)?;
        self.for_this_use_only(purpose)?;
        let request = Request::read(&self.request)?;
        let node = subject(&request)?;
        let Some(addresses) = nodes.get(&node) else {
            return Err(format!("`{node}` is not one of the expected nodes"));
        };
        self.asked_by_itself(purpose, &node)?;
        match purpose {
            Purpose::Client if !request.names.is_empty() => {
                Err("a client certificate must not have subject alternative names".to_owned())
            }
            Purpose::Client => Ok((node, purpose)),
            Purpose::Serving => {
                own_names(&request.names, &node, addresses)?;
                Ok((node, purpose))
            }
        }
    }

    fn young_enough(&self, now: Timestamp) -> Result<(), String> {
        let created = self.created.ok_or("the request has no creation time")?;
        let age = now.as_second() - created.as_second();
        if age >= OLDEST {
            return Err(format!(
                "the request is {} minutes old, and the limit is one hour",
                age / 60
            ));
        }
        if age < -SKEW {
            return Err(format!(
                "the request was created {} s in the future: check the clocks",
                -age
            ));
        }
        Ok(())
    }

    /// Checks that the request has exactly a kubelet's key usages. `key encipherment` is optional: it only applies to
    /// RSA keys, and since Kubernetes 1.27 kubelets omit it for other key types.
    fn for_this_use_only(&self, purpose: Purpose) -> Result<(), String> {
        let needed = BTreeSet::from(["digital signature", purpose.usage()]);
        let usages: BTreeSet<&str> = self.usages.iter().map(String::as_str).collect();
        let without: BTreeSet<&str> =
            usages.iter().copied().filter(|usage| *usage != "key encipherment").collect();
        if without == needed {
            return Ok(());
        }
        let usages: Vec<&str> = usages.into_iter().collect();
        Err(format!("the requested usages `{}` are not a kubelet's", usages.join("`, `")))
    }

    fn asked_by_itself(&self, purpose: Purpose, node: &str) -> Result<(), String> {
        let itself = self.requestor.strip_prefix("system:node:") == Some(node);
        let bootstraps =
            self.requestor.strip_prefix(BOOTSTRAP_TOKEN).is_some_and(|id| !id.is_empty())
                || Distribution::all(|one| one.bootstrappers).any(|user| user == self.requestor);
        if itself || (purpose == Purpose::Client && bootstraps) {
            return Ok(());
        }
        Err(format!("`{}` may not request a certificate for `{node}`", self.requestor))
    }
}

/// Returns the node name from the request's subject, which must be exactly `O=system:nodes, CN=system:node:NAME`.
fn subject(request: &Request) -> Result<String, String> {
    if request.organizations != ["system:nodes"] {
        return Err(format!(
            "the request's organization is `{}`, not `system:nodes`",
            request.organizations.join("`, `")
        ));
    }
    let [name] = request.common_names.as_slice() else {
        return Err("the request must have exactly one common name".to_owned());
    };
    let node = name.strip_prefix("system:node:").filter(|node| !node.is_empty());
    node.map(str::to_owned)
        .ok_or_else(|| format!("the request's common name `{name}` is not `system:node:NAME`"))
}

/// Checks that each requested subject alternative name is the node's name or one of the node's addresses.
fn own_names(names: &[Name], node: &str, addresses: &[String]) -> Result<(), String> {
    if names.is_empty() {
        return Err("the request has no DNS name or IP address".to_owned());
    }
    let own = |name: &&Name| match name {
        Name::Dns(name) => {
            let same = |own: &str| own.eq_ignore_ascii_case(name);
            same(node) || addresses.iter().any(|address| same(address))
        }
        Name::Address(address) => {
            let address = address.to_canonical();
            let read = |own: &String| own.parse().ok().map(|own: IpAddr| own.to_canonical());
            addresses.iter().filter_map(read).any(|own| own == address)
        }
    };
    let foreign: Vec<String> =
        names.iter().filter(|name| !own(name)).map(|name| format!("`{name}`")).collect();
    if foreign.is_empty() {
        return Ok(());
    }
    Err(format!("the request names {}: not a known name or IP of `{node}`", foreign.join(", ")))
}
