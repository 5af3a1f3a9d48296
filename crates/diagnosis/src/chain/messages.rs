//! Fills the templates of faults, so that hosts with the same fault share one sentence and one remedy.

use super::finding::Fault;
use super::links::Broken;
use crate::kube_view::KubeView;
use crate::remedy::Remedy;
use indexmap::{IndexMap, IndexSet};
use rrecover_state::words::{are, listed};

/// Returns one sentence for each kind of fault.
pub(super) fn summaries<'b>(
    broken: impl IntoIterator<Item = &'b Broken>,
    cluster: &KubeView<'_>,
) -> Vec<String> {
    let groups = grouped(broken, |fault| fault.summary.clone());
    groups.map(|(fault, hosts)| fill(&fault.summary, &hosts, cluster)).collect()
}

/// Returns each remedy once. One command confirms all repairs, except those that are the operator's choice: these come last.
pub(super) fn remedies<'b>(
    broken: impl IntoIterator<Item = &'b Broken>,
    cluster: &KubeView<'_>,
) -> Vec<Remedy> {
    let is_choice = |fault: &Fault| fault.repairs.iter().any(|repair| repair.is_choice);
    let (choices, others): (Vec<_>, Vec<_>) =
        broken.into_iter().partition(|it| is_choice(&it.fault));
    let for_all = super::repair::command(others.iter().flat_map(|it| &it.fault.repairs));
    let filled = |(fault @ Fault { remedy, .. }, hosts): (&Fault, Vec<String>)| {
        let command =
            if fault.repairs.is_empty() || is_choice(fault) { &remedy.command } else { &for_all };
        let [what, command] = [&remedy.what, command].map(|text| fill(text, &hosts, cluster));
        Remedy { what, command, loses: remedy.loses.clone() }
    };
    grouped(others.into_iter().chain(choices), |fault| fault.remedy.to_string())
        .map(filled)
        .collect()
}

/// Groups broken links by `key`, and returns the first fault and all hosts of each group.
fn grouped<'b>(
    broken: impl IntoIterator<Item = &'b Broken>,
    key: fn(&Fault) -> String,
) -> impl Iterator<Item = (&'b Fault, Vec<String>)> {
    let mut groups: IndexMap<String, (&Fault, IndexSet<String>)> = IndexMap::new();
    for one in broken {
        groups
            .entry(key(&one.fault))
            .or_insert((&one.fault, IndexSet::new()))
            .1
            .extend(one.host.clone());
    }
    groups.into_values().map(|(fault, hosts)| (fault, hosts.into_iter().collect()))
}

/// Fills the placeholders of a [`Fault`]'s template.
pub(super) fn fill(template: &str, hosts: &[String], cluster: &KubeView<'_>) -> String {
    let node = |host: &String| {
        let certified = cluster.status.hosts.get(host).and_then(|it| it.kube()?.node.clone());
        certified.unwrap_or_else(|| host.clone())
    };
    let nodes: Vec<String> = hosts.iter().map(node).collect();
    // Only whole words are replaced, and only once: a host or path may contain a placeholder's letters.
    let words = template.split_inclusive([' ', ',', ';', ':', '`']).map(|part| {
        let word = part.trim_end_matches([' ', ',', ';', ':', '`']);
        let filled = match word {
            "WHO" => listed(hosts, "and"),
            "ARE" => are(hosts.len(), "is", "are").to_owned(),
            "HOSTS" => hosts.join(","),
            "NODES" => nodes.join(" "),
            _ => word.to_owned(),
        };
        filled + &part[word.len()..]
    });
    words.collect()
}
