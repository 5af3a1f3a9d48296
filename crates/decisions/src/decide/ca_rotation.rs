//! Plans the rotation of the Kubernetes CA: a new CA is trusted alongside the old one, which is retired later.
//!
//! Files on the control planes show the progress: `next-ca.crt` exists until the new CA has signed all certificates,
//! and `signing-ca.crt` exists while both CAs are trusted (docs/decisions/0033).

use super::draft::{DecisionBuilder, RefusalBuilder};
use super::{endpoints, grow};
use crate::decision::Action;
use crate::decision::kube::{Authority, KubeDecision, Renewal, TrustingNode};
use rrecover_diagnosis::etcd_view::EtcdView;
use rrecover_diagnosis::kube_view::KubeView;
use rrecover_state::kube::certificates::Issuer;
use rrecover_state::kube::status::{Certificate, KubeHost};
use rrecover_state::wanted::WantedNode;
use rrecover_state::words::listed;

/// Plans to create a new CA, trust it alongside the old one on all nodes, and reissue the certificates with it.
pub(super) fn replace(view: &EtcdView<'_>) -> Result<DecisionBuilder, RefusalBuilder> {
    let cluster = Cluster::seen(view)?;
    let begun = cluster.planes().find(|(_, kube)| has_key(kube, "next-ca.crt"));
    if begun.is_none() && cluster.trusts_two() {
        let mut draft = DecisionBuilder::new(Action::Nothing);
        draft.warn(
            "the new CA has signed all certificates, and the old CA is still trusted: when no client \
             needs the old CA, run `rrecover play retire-ca`",
        );
        return Ok(draft);
    }
    let ended = cluster.has_ended("ca.crt");
    if ended && cluster.has_ended("etcd/ca.crt") {
        return Err(RefusalBuilder::new(
            "I-19",
            "etcd's CA has expired, too, and only the Kubernetes CA can be replaced",
        )
        .remedy("reissue etcd's CA certificate with its old key and subject, copy it to all members, then try again"));
    }
    let host = match begun {
        Some(host) => host,
        None => cluster.beginning(ended)?,
    };
    let mut draft = DecisionBuilder::new(Action::ReplaceAuthority);
    draft.confirm.push("replace the Kubernetes CA and the service account key".to_owned());
    draft.kube = Some(cluster.replacement(host, ended));
    let signs = draft.kube.as_ref().is_some_and(|kube| kube.authority.signs);
    if ended || !signs {
        draft.warn(
            "the old CA cannot cross-sign the new one: afterwards, restart pods that use the API, so that they \
             trust the new CA",
        );
    }
    Ok(draft)
}

/// Plans to stop trusting the old CA.
pub(super) fn retire(view: &EtcdView<'_>) -> Result<DecisionBuilder, RefusalBuilder> {
    let cluster = Cluster::seen(view)?;
    if cluster.planes().any(|(_, kube)| has_key(kube, "next-ca.crt")) {
        return Err(RefusalBuilder::new("I-19", "the new CA hasn't signed all certificates yet")
            .remedy("finish the CA rotation first: `rrecover play replace-ca`"));
    }
    if !cluster.trusts_two() {
        return Ok(DecisionBuilder::new(Action::Nothing));
    }
    let ready = cluster.ready();
    let Some(host) = ready.first() else { return Err(no_control_plane()) };
    let mut draft = DecisionBuilder::new(Action::RetireAuthority);
    draft.confirm.push(
        "reject certificates of the old CA and tokens of the old key: kubeconfigs and tokens that \
         were issued before the rotation stop working"
            .to_owned(),
    );
    draft.kube = Some(cluster.decision(host));
    Ok(draft)
}

/// Returns a message for each certificate whose issuer is not the CA on the same host.
pub(crate) fn strangers(view: &EtcdView<'_>) -> Vec<String> {
    let nodes = view.wanted.nodes.iter();
    let hosts =
        nodes.filter_map(|node| Some((&node.host, endpoints::kube(view.status, &node.host)?)));
    hosts
        .flat_map(|(host, kube)| {
            let strange = leaves(kube).filter(|one| {
                // Workers do not have the front proxy CA.
                authority(kube, &format!("{}.crt", one.authority()))
                    .is_some_and(|ca| ca.common_name != one.issued_by)
            });
            strange.map(move |one| format!("{host}: {} is signed by `{}`", one.path, one.issued_by))
        })
        .collect()
}

struct Cluster<'a> {
    kube_view: KubeView<'a>,
    nodes: Vec<(&'a WantedNode, &'a KubeHost)>,
}

impl<'a> Cluster<'a> {
    /// Collects all nodes. Refuses if a node is unprobed or outside `--limit`, as it would miss the new CA.
    fn seen(view: &EtcdView<'a>) -> Result<Self, RefusalBuilder> {
        let kube_view = KubeView::new(view.wanted, view.status);
        let (mut nodes, mut unseen) = (Vec::new(), Vec::new());
        for node in &view.wanted.nodes {
            match endpoints::kube(view.status, &node.host) {
                Some(kube) if kube.is_node() => nodes.push((node, kube)),
                _ => unseen.push(format!("{}: {}", node.host, kube_view.judged(node).1.join("; "))),
            }
        }
        if !unseen.is_empty() {
            return Err(RefusalBuilder::new("I-02", "not every node can be probed, but all nodes must trust the same CA")
                .seen(unseen)
                .remedy("bring these hosts back online, or restore SSH access to them")
                .remedy("if a host is permanently gone, run `rrecover play remove-node -e node=NAME` and delete it from the inventory"));
        }
        super::unseen_nodes::refuse_unlisted(&kube_view, "would not get the new CA")?;
        let limit = view.wanted.limit.as_ref();
        if limit.is_some_and(|limit| nodes.iter().any(|(node, _)| !limit.contains(&node.host))) {
            return Err(RefusalBuilder::new(
                "limit",
                "`--limit` excludes nodes, but all nodes must trust the same CA",
            )
            .remedy("leave out `--limit`"));
        }
        if !view.quorum.present {
            return Err(RefusalBuilder::new("I-05", "etcd has no quorum")
                .remedy("recover quorum first: `rrecover play recover-control-plane`"));
        }
        grow::clocks(view, nodes.iter().map(|(node, _)| node.host.as_str()), None)?;
        Ok(Self { kube_view, nodes })
    }

    fn planes(&self) -> impl Iterator<Item = (&'a WantedNode, &'a KubeHost)> {
        self.nodes.iter().copied().filter(|(_, kube)| kube.manifests.contains_key("kube-apiserver"))
    }

    fn ready(&self) -> Vec<String> {
        self.kube_view.ready_apis().map(str::to_owned).collect()
    }

    fn trusts_two(&self) -> bool {
        self.planes().any(|(_, kube)| authority(kube, "signing-ca.crt").is_some())
    }

    /// Returns whether the named CA certificate has expired on any control plane.
    fn has_ended(&self, name: &str) -> bool {
        let now = self.kube_view.now();
        self.planes().any(|(_, kube)| authority(kube, name).is_some_and(|one| one.not_after < now))
    }

    /// Picks the control plane that creates the new CA. All API servers must be ready, unless the CA has expired.
    fn beginning(&self, ended: bool) -> Result<(&'a WantedNode, &'a KubeHost), RefusalBuilder> {
        let ready = self.ready();
        let down = self.planes().map(|(node, _)| node.host.clone());
        let down: Vec<String> = down.filter(|host| !ready.contains(host)).collect();
        if !ended && !down.is_empty() {
            let reason = format!("the API server of {} is not ready", listed(&down, "and"));
            return Err(RefusalBuilder::new("P19", reason)
                .remedy("fix that API server first; `rrecover diagnose` shows what is wrong"));
        }
        self.planes().next().ok_or_else(no_control_plane)
    }

    fn replacement(&self, (node, kube): (&WantedNode, &KubeHost), ended: bool) -> KubeDecision {
        let name = |name| authority(kube, name).map(|one| one.common_name.as_str());
        let new = [name("next-ca.crt"), name("next-front-proxy-ca.crt")];
        let is_new = |name: &str| new.contains(&Some(name));
        let again = self.nodes.iter().map(|(node, kube)| {
            let old = leaves(kube).filter(|one| !is_new(&one.issued_by));
            (node.host.clone(), old.map(|one| one.path.clone()).collect())
        });
        let own = ["ca.crt", "front-proxy-ca.crt"].map(|name| authority(kube, name));
        let own = own.into_iter().flatten().map(|one| one.path.clone()).collect();
        // The signing keys are switched only after `ca.crt` lists the new CA first on all control planes.
        let is_first = |kube| authority(kube, "ca.crt").is_some_and(|one| is_new(&one.common_name));
        let in_front = self.planes().any(|(_, kube)| is_first(kube));
        let mut decision = self.decision(&node.host);
        decision.authority.trust_first = !ended && !in_front;
        decision.authority.signs = has_key(kube, "ca.crt");
        decision.renew = Renewal {
            again: again.collect(),
            authorities: [(node.host.clone(), own)].into(),
            ..Renewal::default()
        };
        decision
    }

    /// Builds a decision that lists every node, with `host` first among the control planes.
    fn decision(&self, host: &str) -> KubeDecision {
        let nodes = self.nodes.iter().filter_map(|(node, kube)| {
            let directory = authority(kube, "ca.crt")?.path.strip_suffix("/ca.crt")?.to_owned();
            let control_plane = kube.manifests.contains_key("kube-apiserver");
            let name = self.kube_view.name(node);
            Some((node.host.clone(), TrustingNode { node: name, control_plane, directory }))
        });
        let mut planes: Vec<String> = self.planes().map(|(node, _)| node.host.clone()).collect();
        planes.sort_by_key(|one| one != host);
        KubeDecision {
            coordinator: Some(host.to_owned()),
            control_plane: planes,
            authority: Authority { nodes: nodes.collect(), ..Authority::default() },
            ..KubeDecision::default()
        }
    }
}

/// Finds a certificate by file name in the Kubernetes certificate directory, excluding `etcd/`.
fn authority<'a>(kube: &'a KubeHost, name: &str) -> Option<&'a Certificate> {
    let is = |one: &&Certificate| {
        let directory = one.path.strip_suffix(name).and_then(|path| path.strip_suffix('/'));
        directory.is_some_and(|path| !path.ends_with("/etcd"))
    };
    kube.certificates.iter().find(is)
}

fn has_key(kube: &KubeHost, name: &str) -> bool {
    authority(kube, name).is_some_and(|one| one.has_key)
}

/// Returns the node's leaf certificates that a Kubernetes CA signs.
fn leaves(kube: &KubeHost) -> impl Iterator<Item = &Certificate> {
    kube.certificates.iter().filter(|one| {
        let is_signed = matches!(one.issuer(), Issuer::Kubeadm | Issuer::Kubelet)
            || one.path.ends_with("/kubelet-server-current.pem");
        is_signed && one.authority() != "etcd-ca"
    })
}

fn no_control_plane() -> RefusalBuilder {
    RefusalBuilder::new("P19", "no API server is ready")
        .remedy("fix an API server first; `rrecover diagnose` shows what is wrong")
}
