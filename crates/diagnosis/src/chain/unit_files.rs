//! Compares the files of a failing unit, with all drop-ins, with those of a peer.

use super::finding::Fault;
use super::subject::Node;
use crate::repair_guard::diff;
use rrecover_state::kube::adapt::adapted;
use rrecover_state::kube::facts::MISSING;
use rrecover_state::kube::last_ran::secrets::shown;
use rrecover_state::kube::last_ran::settings_of;
use rrecover_state::kube::service::Service;

/// The drop-in that gives the kubelet its flags.
pub(super) const OF_KUBEADM: &str = "/kubelet.service.d/10-kubeadm.conf";

fn settings(node: &Node<'_>, path: &str) -> Option<Vec<String>> {
    Some(settings_of(node.host.file(path)?.text.as_ref()?))
}

/// Returns the name of the first peer, and its settings in the same file; none if it lacks the file.
fn of_peer<'a>(node: &Node<'a>, path: &str) -> Option<(&'a str, Vec<String>)> {
    let peer = node.host.peers().next()?;
    let text = peer.kube.facts.inputs.files.get(path).map_or(Some(""), |it| it.text.as_deref())?;
    Some((&peer.wanted.host, settings_of(&adapted(text, &peer.renamed(node)))))
}

/// Whether a file is a drop-in that neither the host's record, nor its backup, nor a peer has.
pub(super) fn is_foreign(node: &Node<'_>, path: &str) -> bool {
    path.contains(".service.d/") && !path.ends_with(OF_KUBEADM) && !node.host.has_copy(path)
}

/// Describes how the unit's files differ from a peer's and from their packages, the most recently changed one first.
pub(super) fn differences(node: &Node<'_>, service: &Service) -> Vec<String> {
    let facts = &node.kube.facts;
    let mut paths: Vec<_> =
        service.reads.iter().filter(|it| super::changes::is_recent(facts, it)).collect();
    paths.sort_by_key(|it| std::cmp::Reverse(facts.inputs.changed.get(*it)));
    let of_file = |path: &String| {
        let (own, (peer, theirs)) = (settings(node, path)?, of_peer(node, path)?);
        let line = diff(&theirs, &own).into_iter().rfind(|it| it.starts_with(['+', '-']))?;
        Some(format!("{path} differs from {peer}: `{line}`"))
    };
    let modified = facts.evidence.modified.iter();
    let modified = modified.filter(|it| service.needs.contains(it) || service.reads.contains(it));
    let modified = modified.map(|it| format!("{it} differs from its package"));
    paths.into_iter().filter_map(of_file).chain(modified).collect()
}

/// Returns the unit's last file that has a word which `error` quotes, and which neither the peer's file nor another
/// file of the unit has.
pub(super) fn blamed<'a>(node: &Node<'_>, service: &'a Service, error: &str) -> Option<&'a String> {
    service.reads.iter().rfind(|path| {
        let theirs = of_peer(node, path).map(|it| it.1.join("\n"));
        let theirs = theirs.or_else(|| is_foreign(node, path).then(String::new));
        let others =
            service.reads.iter().filter(|it| it != path).filter_map(|it| settings(node, it));
        let theirs = theirs.map(|it| others.flatten().fold(it, |all, line| all + "\n" + &line));
        settings(node, path).zip(theirs).is_some_and(|(own, theirs)| {
            // Values are paths, addresses and names with a sign, whereas plain words are in any error.
            let mut words = own.iter().flat_map(|it| shown(it).split([' ', '=', '"', '\'']));
            words.any(|it| {
                it.len() > 4
                    && it.contains(['/', '-', '.'])
                    && !theirs.contains(it)
                    && error.contains(it)
            })
        })
    })
}

/// The file that sets the kubelet's command, if that command is wrong.
pub(super) struct WrongCommand<'a> {
    pub(super) path: &'a String,
    /// The missing binary that it names, and the one that the host has.
    pub(super) binaries: Option<(&'a String, &'a String)>,
}

impl<'a> WrongCommand<'a> {
    /// Finds a command with a mistyped binary, or a drop-in that replaces kubeadm's command. `lacks_flags` says whether
    /// the kubelet is started without its configuration.
    pub(super) fn find(node: &Node<'a>, lacks_flags: bool) -> Option<Self> {
        let (facts, service) = (&node.kube.facts, &node.kube.facts.kubelet);
        let named = service.needs.first()?;
        let is_mistyped = facts.inputs.damaged.get(named).is_some_and(|it| it == MISSING)
            && !node.host.has_copy(named);
        let binaries = is_mistyped.then_some(named).zip(node.kube.binaries.get("kubelet"));
        let has_kubeadms = || service.reads.iter().any(|it| it.ends_with(OF_KUBEADM));
        (binaries.is_some() || (lacks_flags && has_kubeadms())).then_some(())?;
        let sets_command = |path: &&String| {
            settings(node, path)
                .is_some_and(|all| all.iter().any(|it| it.starts_with("ExecStart=")))
        };
        let path = service.reads.iter().rfind(sets_command)?;
        (binaries.is_some() || is_foreign(node, path)).then_some(Self { path, binaries })
    }

    pub(super) fn fault(&self) -> Fault {
        let path = self.path;
        let seen = match self.binaries {
            Some((named, own)) => {
                format!("{path} starts {named}, which is missing; the host has {own}")
            }
            None => format!("{path} replaces the command that has kubeadm's flags"),
        };
        let remedy = format!("correct `ExecStart` in {path} on WHO");
        let fault = Fault::new("the kubelet's unit on WHO has a wrong command", remedy);
        Fault { independent: true, ..fault.seen([seen]) }
    }
}
