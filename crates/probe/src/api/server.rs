//! Sends single requests to a host's own API server, with that host's kubectl and administrator's kubeconfig.

use crate::past::{CLUSTER_CONFIGURATION, KUBELET_CONFIGURATION, MUTATORS};
use crate::scrubber::redact_quote;
use indexmap::IndexMap;
use rrecover_base::quote;
use rrecover_formats::kube_object::versions;
use rrecover_ssh::{Command, Connection, Input, RunAs, files};
use rrecover_state::kube::facts::ApiFacts;
use rrecover_state::kube::facts::NodeFacts;
use rrecover_state::kube::last_ran::{Mirror, Objects};
use rrecover_state::kube::status::KubeHost;
use serde_json::{Value, json};
use std::sync::Arc;
use std::time::Duration;

/// The timeout of one request, including the start of kubectl on a busy host.
const DEADLINE: Duration = Duration::from_secs(30);
/// The API path of the nodes' Leases.
const NODE_LEASES: &str = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases";

/// Returns when a Lease was last renewed, in seconds since 1970.
fn renewed(lease: &Value) -> Option<i64> {
    lease["spec"]["renewTime"].as_str()?.parse().ok().map(jiff::Timestamp::as_second)
}

/// The audience of the probe's token. No server accepts it as a credential.
const AUDIENCE: &str = "rrecover-verification";

/// A ready API server.
pub struct ApiServer {
    connection: Arc<dyn Connection>,
    run_as: Option<RunAs>,
    /// kubectl with the options that reach the server.
    kubectl: String,
}

impl ApiServer {
    /// Returns `None` if the host's API server is not ready, or the host lacks kubectl or kubeadm's kubeconfig.
    pub fn new(
        connection: Arc<dyn Connection>,
        run_as: Option<RunAs>,
        kube: &KubeHost,
    ) -> Option<Self> {
        Self::with(connection, run_as, kube, &kube.facts.api.kubectl)
    }

    /// Like [`Self::new`], but also takes the API server in a server of k3s, RKE2 or k0s.
    pub fn of_any(
        connection: Arc<dyn Connection>,
        run_as: Option<RunAs>,
        kube: &KubeHost,
    ) -> Option<Self> {
        let NodeFacts { api: ApiFacts { kubectl, server_kubectl, .. }, .. } = &*kube.facts;
        Self::with(
            connection,
            run_as,
            kube,
            if kubectl.is_empty() { server_kubectl } else { kubectl },
        )
    }

    fn with(
        connection: Arc<dyn Connection>,
        run_as: Option<RunAs>,
        kube: &KubeHost,
        kubectl: &[String],
    ) -> Option<Self> {
        kube.api.as_ref()?.as_ref().ok().filter(|api| api.failing.is_empty())?;
        let words: Vec<_> = kubectl.iter().map(|word| quote(word)).collect();
        (!words.is_empty()).then(|| Self { connection, run_as, kubectl: words.join(" ") })
    }

    pub fn host(&self) -> &str {
        self.connection.host()
    }

    /// Runs kubectl, and returns its output as JSON. `arguments` is shell text.
    ///
    /// # Errors
    /// kubectl's error.
    pub async fn call(&self, arguments: &str, body: Option<Value>) -> Result<Value, String> {
        let script =
            format!("GOGC=400 NO_PROXY='*' {} --request-timeout 20s {arguments}", self.kubectl);
        let input = body.map_or(Input::Empty, |body| Input::Bytes(body.to_string().into()));
        let command =
            Command::new(script).run_as(self.run_as.clone()).stdin(input).deadline(DEADLINE);
        let output = self.connection.run(command).await.map_err(|error| error.to_string())?;
        if !output.success() {
            return Err(redact_quote(&files::words(&output)));
        }
        Ok(serde_json::from_slice(&output.stdout).unwrap_or_default())
    }

    /// Like [`Self::call`], for a read of an API path.
    pub async fn get(&self, path: &str) -> Result<Value, String> {
        self.call(&format!("get --raw {}", quote(path)), None).await
    }

    /// Adds the mirror pods and versions of a node to `objects`, as far as the server has them.
    pub async fn add_objects(&self, node: &str, objects: &mut Objects) {
        let pods =
            format!("/api/v1/namespaces/kube-system/pods?fieldSelector=spec.nodeName={node}");
        let object = format!("/api/v1/nodes/{node}");
        let (pods, object, by_webhook, by_policy) = tokio::join!(
            self.get(&pods),
            self.get(&object),
            self.mutates_pods(MUTATORS[0]),
            self.mutates_pods(MUTATORS[1])
        );
        objects.mutates_pods |= by_webhook || by_policy;
        let pods = pods.unwrap_or_default();
        objects
            .mirrors
            .extend(pods["items"].as_array().into_iter().flatten().filter_map(Mirror::of));
        let info = &object.unwrap_or_default()["status"]["nodeInfo"];
        let known = info["kubeletVersion"].as_str().zip(info["containerRuntimeVersion"].as_str());
        objects
            .versions
            .extend(known.map(|(kubelet, runtime)| (node.to_owned(), versions(kubelet, runtime))));
    }

    /// Adds kubeadm's configurations to `objects`, as far as the server has them.
    pub async fn add_configurations(&self, objects: &mut Objects) {
        let read = async |(name, key): (&str, &str)| {
            let map = self.get(&format!("/api/v1/namespaces/kube-system/configmaps/{name}")).await;
            Some(map.ok()?["data"][key].as_str()?.to_owned())
        };
        (objects.cluster_configuration, objects.kubelet_configuration) =
            tokio::join!(read(CLUSTER_CONFIGURATION), read(KUBELET_CONFIGURATION));
    }

    /// Whether an object of this kind of mutating admission has a rule for pods, or the server does not say.
    async fn mutates_pods(&self, kind: &str) -> bool {
        match self.call(&format!("get {kind} --output json"), None).await {
            Ok(list) => has_rule_for_pods(&list),
            Err(error) => !error.contains("doesn't have a resource type"),
        }
    }

    /// Returns when a node's kubelet last renewed its Lease, in seconds since 1970; 0 without an answer.
    pub async fn heartbeat(&self, node: &str) -> i64 {
        let lease = self.get(&format!("{NODE_LEASES}/{node}")).await.unwrap_or_default();
        renewed(&lease).unwrap_or_default()
    }

    /// Returns the same for all nodes that have a Lease.
    ///
    /// # Errors
    /// kubectl's error, or that the answer is no list.
    pub async fn node_leases(&self) -> Result<IndexMap<String, i64>, String> {
        let list = self.get(NODE_LEASES).await?;
        let leases = list["items"].as_array().ok_or("the answer is not a list of Leases")?;
        let named = |it: &Value| Some((it["metadata"]["name"].as_str()?.to_owned(), renewed(it)?));
        Ok(leases.iter().filter_map(named).collect())
    }

    /// Reads one Secret, which stays on the host.
    ///
    /// # Errors
    /// kubectl's error.
    pub async fn read_secret(&self) -> Result<(), String> {
        self.call("get --raw '/api/v1/secrets?limit=1' >/dev/null", None).await.map(drop)
    }

    /// Has `issuer` issue a service account token, and this server review it. Neither request stores anything.
    ///
    /// # Errors
    /// kubectl's error, or the reason why the token is rejected.
    pub async fn accept_token_of(&self, issuer: &Self) -> Result<(), String> {
        let body = |kind, spec| {
            Some(json!({"apiVersion": "authentication.k8s.io/v1", "kind": kind, "spec": spec}))
        };
        let request =
            body("TokenRequest", json!({"audiences": [AUDIENCE], "expirationSeconds": 600}));
        let token = issuer
            .call(
                "create --raw /api/v1/namespaces/default/serviceaccounts/default/token -f -",
                request,
            )
            .await?;
        let review = body(
            "TokenReview",
            json!({"audiences": [AUDIENCE], "token": token["status"]["token"]}),
        );
        let review = self
            .call("create --raw /apis/authentication.k8s.io/v1/tokenreviews -f -", review)
            .await?;
        if review["status"]["authenticated"] == true {
            return Ok(());
        }
        Err(redact_quote(review["status"]["error"].as_str().unwrap_or("it is not authenticated")))
    }
}

fn has_rule_for_pods(value: &Value) -> bool {
    let mut resources =
        value["resources"].as_array().into_iter().flatten().filter_map(Value::as_str);
    let fields = value.as_object().into_iter().flat_map(serde_json::Map::values);
    resources.any(|it| ["pods", "*"].contains(&it.trim_end_matches("/*")))
        || fields.chain(value.as_array().into_iter().flatten()).any(has_rule_for_pods)
}
