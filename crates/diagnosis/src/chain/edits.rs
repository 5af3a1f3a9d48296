//! Finds the edits behind a fault: how a static pod or the kubelet's configuration differs from a reference.
//!
//! A difference alone is never a fault, because it may be a setting of the operator's own. So only the components that
//! a fault suspects are compared, and the differences that the fault points to are told from the others.

use super::copies::Peer;
use super::finding::{Fault, Pod, Suspect, Suspicion};
use super::reference::Origin;
use super::subject::Node;
use crate::repair_guard::blames;
use indexmap::{IndexMap, IndexSet};
use rrecover_state::kube::adapt::adapted;
use rrecover_state::kube::last_ran::PodSpec;
use rrecover_state::kube::last_ran::edit::{self, Edit};
use rrecover_state::kube::last_ran::secrets::{is_masked, shown_value};
use rrecover_state::kube::manifest::PodManifest;
use rrecover_state::kube::status::ROUNDED;
use serde_json::Value;
use std::borrow::Cow;

/// The most edits that a cause lists.
const MOST_LISTED: usize = 2;
/// The flags that depend on the order in which the hosts joined.
const OF_JOIN: [&str; 3] = ["name", "initial-cluster", "initial-cluster-state"];

/// How a component differs from one reference.
pub(super) struct Differences {
    /// Names the reference.
    who: String,
    /// The edits that the fault points to.
    pub(super) blamed: Vec<Edit>,
    /// The other edits, unless the component is known to have worked with them.
    pub(super) others: Vec<Edit>,
    /// Whether the reference may lack settings of the operator's own.
    pub(super) is_generic: bool,
}

/// A reference, with all edits relative to it.
struct Compared {
    who: String,
    edits: Vec<Edit>,
    is_generic: bool,
}

/// Adds the edits of a suspect to the changes of its fault, and the host's name unless the fault is of that host.
pub(super) fn add(node: &Node<'_>, suspect: &Suspect, fault: &mut Fault, is_of_host: bool) {
    let Some(found) = differences(node, suspect, fault) else { return };
    let edits = if found.blamed.is_empty() { &found.others } else { &found.blamed };
    let component = suspect.pod.map_or("the kubelet", Pod::name);
    let place = match (is_of_host, suspect.pod) {
        (true, Some(_)) => String::new(),
        (true, None) => format!("for {component}, "),
        (false, _) => format!("for {component} on {}, ", suspect.host),
    };
    // The comparison with the record may have listed it.
    let is_new = |it: &&Edit| fault.changes.iter().all(|known| !known.contains(&it.name));
    let lines = edits.iter().take(MOST_LISTED).filter(is_new);
    let lines: Vec<_> = lines.map(|it| format!("{place}{}", it.describe(&found.who))).collect();
    fault.changes.splice(..0, lines);
}

/// Returns the differences from the first reference that explains the fault, or else from the first that has any.
pub(super) fn differences(
    node: &Node<'_>,
    suspect: &Suspect,
    fault: &Fault,
) -> Option<Differences> {
    let (all, has_worked) = match suspect.pod {
        Some(pod) => of_pod(node, pod, suspect.suspicion)?,
        None => of_kubelet(node)?,
    };
    let error = suspect.pod.and_then(|pod| super::pods::error(node, pod)).unwrap_or_default();
    let error = format!("{error}\n{}", fault.evidence.join("\n"));
    let is_named = |edit: &Edit| suspect.settings.iter().any(|it| edit.name.contains(it));
    let is_quoted = |edit: &Edit| {
        let name = edit.name.rsplit('.').next().filter(|it| !["path", "value"].contains(it));
        !has_worked && blames(&error, &format!("{}={}", name.unwrap_or_default(), edit.value()))
    };
    let is_elsewhere = suspect.pod.is_none() && points_to_unit(node, &error);
    let sorted = |Compared { who, edits, is_generic }| {
        let has_named = edits.iter().any(is_named);
        let (blamed, mut others): (Vec<_>, Vec<_>) =
            edits.into_iter().partition(|it| if has_named { is_named(it) } else { is_quoted(it) });
        others.retain(|_| !has_worked && !is_elsewhere && suspect.suspicion != Suspicion::Named);
        Differences { who, blamed, others, is_generic }
    };
    let all = all.into_iter().map(sorted).filter(|it| it.blamed.len() + it.others.len() > 0);
    all.min_by_key(|it| it.blamed.is_empty())
}

/// Whether the kubelet's unit is more likely at fault than its configuration: the error is about flags, or one of the
/// unit's files has changed later.
fn points_to_unit(node: &Node<'_>, error: &str) -> bool {
    let (facts, path) = (&node.kube.facts, &node.kube.layout.kubelet_config.value);
    let changed = |path: &String| facts.inputs.changed.get(path).copied();
    let last = facts.kubelet.reads.iter().filter_map(changed).max();
    error.contains("flag") || last > changed(path).map(|at| at + ROUNDED)
}

/// A manifest that has worked, or should.
struct Model<'a> {
    who: &'a str,
    manifest: Cow<'a, PodManifest>,
    /// Maps the names and addresses in the manifest to those of the host that it is compared with.
    replace: IndexMap<String, String>,
}

impl<'a> Model<'a> {
    fn of(who: &'a str, spec: &PodSpec) -> Self {
        let manifest = PodManifest { spec: Some(spec.clone()), ..spec.masked().summary() };
        Self { who, manifest: Cow::Owned(manifest), replace: IndexMap::new() }
    }

    fn among(who: &'a str, all: &'a [PodManifest], pod: Pod) -> Option<Self> {
        let manifest = Cow::Borrowed(all.iter().find(|it| it.name == pod.name())?);
        Some(Self { who, manifest, replace: IndexMap::new() })
    }

    /// Returns how `own` differs, apart from the names and addresses of the hosts.
    fn edits(&self, own: &PodManifest) -> Vec<Edit> {
        let flags: IndexSet<_> = own.flags.keys().chain(self.manifest.flags.keys()).collect();
        let of_flag = |flag: &String| {
            let (value, theirs) = (own.flags.get(flag), self.manifest.flags.get(flag));
            let ours = theirs.map(|value| adapted(value, &self.replace));
            let is_same = OF_JOIN.contains(&flag.as_str())
                || theirs.is_some_and(|value| is_masked(value))
                || [theirs, ours.as_ref()].contains(&value);
            let value = value.map(|it| shown_value(flag, it).to_owned());
            (!is_same).then(|| Edit::of_flag(flag, value, ours))
        };
        let renamed = || PodSpec::parse(&adapted(&self.manifest.text, &self.replace));
        let model = if self.replace.is_empty() { self.manifest.spec.clone() } else { renamed() };
        let fields = own.spec.as_ref().zip(model).map(|(own, model)| edit::of_pod(own, &model));
        flags.into_iter().filter_map(of_flag).chain(fields.unwrap_or_default()).collect()
    }
}

/// Compares a pod with its references, the most specific first. Also returns whether it has worked as it is.
fn of_pod(node: &Node<'_>, pod: Pod, suspicion: Suspicion) -> Option<(Vec<Compared>, bool)> {
    let (host, facts) = (node.host, &node.kube.facts);
    let own = facts.manifests_of(pod.name()).next()?;
    let last = node.last_ran(pod);
    let recorded = host.record().and_then(|it| it.pods.get(pod.name())).map(|it| &it.spec);
    // A record is only made of a cluster that works, but a process may run with a setting that makes it useless.
    let has_run = last.iter().filter(|it| suspicion != Suspicion::Survived && it.doubt.is_none());
    let mut proven = has_run.map(|it| &it.spec).chain(recorded);
    let has_worked = proven.any(|it| Model::of("", it).edits(own).is_empty());

    let last = last.as_ref().filter(|it| it.origin != Origin::Container);
    let mirrors = facts.evidence.objects.mirrors.iter().filter(|it| {
        it.was_ready
            && Some(&it.node) == node.kube.node.as_ref()
            && it.pod.spec.name() == pod.name()
    });
    let is_ready = |peer: &Peer<'_>| host.cluster.serves(&peer.wanted.host);
    let peer =
        host.peers().take_while(|it| it.wanted.control_plane).filter(is_ready).find_map(|peer| {
            let model = Model::among(&peer.wanted.host, &peer.kube.facts.pods.manifests, pod)?;
            Some(Model { replace: peer.renamed(node), ..model })
        });
    let specific = (last.map(|it| Model::of("the pod that last ran", &it.spec)).into_iter())
        .chain(recorded.map(|it| Model::of("the host's record", it)))
        .chain(mirrors.map(|it| Model::of("an earlier pod", &it.pod.spec)))
        .chain(peer)
        .chain(host.archive().and_then(|it| Model::among("the newest backup", &it.manifests, pod)));
    let generated = facts.evidence.generated.iter().find(|it| it.name() == pod.name());
    let all = (specific.map(|it| (it, false)))
        .chain(generated.map(|it| (Model::of("kubeadm's manifest", it), true)))
        .chain(
            Model::among("kubeadm's saved copy", &facts.pods.saved_manifests, pod).zip(Some(false)),
        );
    let compared = |(model, is_generic): (Model<'_>, bool)| Compared {
        who: model.who.to_owned(),
        edits: model.edits(own),
        is_generic,
    };
    Some((all.map(compared).collect(), has_worked))
}

/// Returns the kubelet's configuration file, parsed; `None` if it is damaged.
pub(super) fn configuration(node: &Node<'_>) -> Option<Value> {
    parsed(node.host.file(&node.kube.layout.kubelet_config)?.text.as_ref()?)
}

fn parsed(text: &str) -> Option<Value> {
    let documents = rrecover_base::yaml::parse("", text).ok()?;
    Some(documents.first()?.value()).filter(Value::is_object)
}

/// Like [`of_pod`], for the kubelet's configuration.
fn of_kubelet(node: &Node<'_>) -> Option<(Vec<Compared>, bool)> {
    let (host, path) = (node.host, &node.kube.layout.kubelet_config.value);
    let own = configuration(node)?;
    let recorded = host.record().and_then(|it| it.files.get(path));
    let has_worked =
        recorded.zip(host.file(path)).is_some_and(|(it, now)| it.digest == now.masked(path).digest);
    let peer = host.peers().next().and_then(|peer| {
        let text = peer.kube.facts.inputs.files.get(path)?.text.as_ref()?;
        Some((&*peer.wanted.host, adapted(text, &peer.renamed(node))))
    });
    // Other installers write a file of their own.
    let stored = node.kube.facts.evidence.objects.kubelet_configuration.clone();
    let stored = stored.filter(|_| path.ends_with("/kubelet/config.yaml"));
    let generic = peer.into_iter().chain(stored.map(|it| ("the ConfigMap kubelet-config", it)));
    let specific = recorded.and_then(|it| Some(("the host's record", it.text.clone()?)));
    let all = specific.zip(Some(false)).into_iter().chain(generic.map(|it| (it, true)));
    let compared = all.filter_map(|((who, text), is_generic)| {
        let edits = edit::of_configuration(&own, &parsed(&text)?);
        Some(Compared { who: who.to_owned(), edits, is_generic })
    });
    Some((compared.collect(), has_worked))
}
