//! Checks that the API servers allow the cluster's components their work. A fault of a server is not one of each client.

use super::api;
use super::finding::{Fault, Pod, State, Suspect};
use crate::etcd_view::EtcdView;
use crate::kube_view::KubeView;
use indexmap::IndexSet;
use rrecover_state::kube::activity::Denial;
use rrecover_state::kube::edge::Stage;
use rrecover_state::kube::permissions::{ADMINS, APPROVAL_OF_JOINS};
use rrecover_state::kube::status::KubeHost;
use rrecover_state::warning::Warning;
use rrecover_state::words::listed;

/// The most denials that the evidence lists.
const MOST_LISTED: usize = 2;

/// What one API server denies.
pub(super) struct Denials<'a> {
    pub(super) host: &'a str,
    pub(super) kube: &'a KubeHost,
    /// Of the permissions that the API server grants by itself.
    pub(super) built_in: Vec<&'a Denial>,
    /// Of those that kubeadm grants, as far as they are missed.
    of_kubeadm: Vec<&'a Denial>,
}

impl<'a> Denials<'a> {
    /// Returns those of the API server that denies the most. An empty cluster has no bindings to miss.
    pub(super) fn of(cluster: &KubeView<'a>) -> Option<Self> {
        let of_host = |host: &'a str| {
            let kube = cluster.status.hosts.get(host)?.kube()?;
            let all = cluster.api(host)?.activity.denied.as_ref()?.iter();
            let (built_in, mut of_kubeadm): (Vec<_>, Vec<_>) =
                all.partition(|it| it.permission().is_some_and(|it| it.kubeadm_role.is_none()));
            // Before Kubernetes 1.29, `admin.conf` needs no binding.
            of_kubeadm.retain(|it| binding(it) != ADMINS || api::is_forbidden(kube));
            let is_wanted =
                Warning::JOINING.raise(&cluster.wanted.consent.acknowledged, "").is_some();
            of_kubeadm.retain(|it| is_wanted || binding(it) == ADMINS);
            let joins = |it: &&Denial| it.request.starts_with("system:bootstrappers");
            if of_kubeadm.iter().copied().filter(joins).count() == 1 {
                of_kubeadm.retain(|it| binding(it) != APPROVAL_OF_JOINS);
            }
            Some(Self { host, kube, built_in, of_kubeadm })
        };
        cluster
            .ready_apis()
            .filter_map(of_host)
            .min_by_key(|it| std::cmp::Reverse(it.built_in.len()))
    }

    /// Returns the names of kubeadm's bindings that do not exist.
    pub(super) fn missing_of_kubeadm(&self) -> Vec<String> {
        missing(&self.of_kubeadm)
    }

    /// Returns the server's `--authorization-mode`, if that cannot work.
    pub(super) fn wrong_mode(&self, cluster: &KubeView<'_>) -> Option<&'a String> {
        let server = self.kube.facts.manifests_of(Pod::ApiServer.name()).next()?;
        let mode = server.flags.get("authorization-mode")?;
        let lacks = |name| mode.split(',').all(|it| it != name);
        let is_refused = |kube: &KubeHost| {
            let mut edges = kube.facts.edges.broken_edges.iter();
            edges.any(|it| it.client == "kubelet" && it.stage == Stage::Permission)
        };
        let mut kubelets = cluster.status.hosts.values().filter_map(|it| it.kube());
        (lacks("RBAC") && !self.built_in.is_empty() || lacks("Node") && kubelets.any(is_refused))
            .then_some(mode)
    }
}

fn binding(denial: &Denial) -> &'static str {
    denial.permission().map_or("", |it| it.binding)
}

fn missing(denials: &[&Denial]) -> Vec<String> {
    let names = denials.iter().filter(|it| it.has_binding == Some(false)).map(|it| binding(it));
    names.collect::<IndexSet<_>>().into_iter().map(str::to_owned).collect()
}

/// Lists the first denials, and the bindings that are missing.
fn evidence(denials: &[&Denial]) -> Vec<String> {
    let mut seen: Vec<_> = denials.iter().take(MOST_LISTED).map(|it| it.request.clone()).collect();
    seen.push(match &missing(denials)[..] {
        [] => format!("the ClusterRoleBinding {} or its role has changed", binding(denials[0])),
        [one] => format!("the ClusterRoleBinding {one} does not exist"),
        all => format!("the ClusterRoleBindings {} do not exist", listed(all, "and")),
    });
    seen
}

/// The scheduler, the controllers and the kubelets are allowed their work.
pub(super) fn components(cluster: &KubeView<'_>, _: &EtcdView<'_>) -> Option<State> {
    let denials = Denials::of(cluster)?;
    let host = denials.host;
    let fault = if let Some(mode) = denials.wrong_mode(cluster) {
        let summary = format!("the API server on {host} denies the cluster's components");
        let fault =
            Fault::new(summary, format!("give it `Node,RBAC` as `--authorization-mode` on {host}"))
                .seen([format!("the API server on {host} has `--authorization-mode={mode}`")])
                .seen(denials.built_in.first().map(|it| it.request.clone()));
        let suspects = vec![Suspect::named(host, Some(Pod::ApiServer), &["authorization-"])];
        Fault { suspects, ..fault }
    } else {
        denials.built_in.first()?;
        let remedy = format!(
            "restart the API server on {host}, which restores Kubernetes' own roles and bindings"
        );
        Fault::new("the cluster's components lack their permissions", remedy)
            .seen(evidence(&[&denials.built_in[..], &denials.of_kubeadm].concat()))
    };
    Some(Fault { fatal: true, ..fault }.into())
}

/// A node may join, and renew its certificate.
pub(super) fn joining(cluster: &KubeView<'_>, _: &EtcdView<'_>) -> Option<State> {
    let denials = Denials::of(cluster)?;
    let has_admins = denials.of_kubeadm.iter().any(|it| binding(it) == ADMINS);
    (denials.of_kubeadm.len() > usize::from(has_admins)).then_some(())?;
    let mut seen = evidence(&denials.of_kubeadm);
    let last = seen.pop()?;
    seen.push(Warning::JOINING.raise(&cluster.wanted.consent.acknowledged, &last)?);
    let remedy = "`kubeadm init phase bootstrap-token` on a control plane creates kubeadm's roles and bindings";
    let fault = Fault::new("nodes cannot join, or renew their certificates", remedy).seen(seen);
    Some(Fault { file: has_admins.then(|| denials.kube.layout.admin_conf()), ..fault }.into())
}
