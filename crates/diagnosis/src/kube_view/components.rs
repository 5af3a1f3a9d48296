//! Reports outages of the components that workloads need, and differences between control planes.

use super::view::KubeView;
use rrecover_state::kube::status::{Components, KubeHost, Outage};
use rrecover_state::status::HostStatus;
use rrecover_state::url::host_of;
use rrecover_state::wanted::Baseline;
use ulid::Ulid;

impl<'a> KubeView<'a> {
    /// Returns the components as an API server lists them, preferring a complete listing.
    pub fn components(&self) -> Option<&'a Components> {
        let answers = self.apis.iter().filter_map(|(_, api)| api.components.as_ref());
        answers.min_by_key(|components| components.unchecked.is_some())
    }

    /// Returns a message if every queried API server failed to list the components.
    pub fn unchecked_components(&self) -> Option<String> {
        let reason = self.components()?.unchecked.as_ref()?;
        Some(format!("DNS, the pod network and other components could not be checked: {reason}"))
    }

    /// Returns the component outages that an API server reports.
    pub(crate) fn outages(&self) -> &'a [Outage] {
        self.components().map_or(&[], |components| &components.outages)
    }

    /// Returns the outages that predate this run. A resumed run uses the start time of the interrupted run.
    pub(crate) fn baseline(&self) -> Baseline {
        let interrupted =
            self.wanted.progress.interrupted_run.as_ref().and_then(|run| run.parse::<Ulid>().ok());
        let began = interrupted.and_then(|run| i64::try_from(run.timestamp_ms() / 1000).ok());
        let is_older =
            |outage: &&Outage| began.zip(outage.since).is_none_or(|(began, since)| since < began);
        let outages = self.outages().iter().filter(is_older).map(|outage| outage.name.clone());
        Baseline { at: began.unwrap_or(self.now), outages: outages.collect() }
    }

    /// Describes each outage that started during the run, one sentence each.
    pub fn new_outages(&self) -> Vec<String> {
        let Some(before) = &self.wanted.progress.baseline else { return Vec::new() };
        let is_old = |outage: &Outage| {
            before.outages.contains(&outage.name)
                || outage.since.is_some_and(|since| since < before.at)
        };
        let new = self.outages().iter().filter(|outage| !is_old(outage));
        new.map(|outage| format!("{} {}", outage.name, outage.reason)).collect()
    }

    /// Describes each object that refers to one of these API servers, given as `host:port`.
    pub fn clients_of(&self, servers: &[&String]) -> Vec<String> {
        let clients =
            self.components().iter().flat_map(|it| it.api_clients.clone()).collect::<Vec<_>>();
        let is_named = |named: &str| servers.iter().any(|server| host_of(server) == host_of(named));
        let clients = clients.into_iter().filter(|(_, named)| is_named(named));
        clients
            .map(|(object, named)| format!("{object} still points to the API server {named}"))
            .collect()
    }

    /// Describes each feature that this control plane lacks, naming another control plane that has it.
    pub(super) fn lacks(&self, own: &KubeHost) -> Vec<String> {
        let mut lacks: Vec<(&String, &String)> = Vec::new();
        let others = self.status.hosts.iter().filter(|_| !own.features.is_empty());
        for (host, other) in others.filter_map(|(host, seen)| Some((host, HostStatus::kube(seen)?)))
        {
            for feature in other.features.iter().filter(|feature| !own.features.contains(feature)) {
                if lacks.iter().all(|(known, _)| *known != feature) {
                    lacks.push((feature, host));
                }
            }
        }
        lacks.iter().map(|(feature, host)| format!("lacks {feature}, which {host} has")).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::chain::judge;
    use crate::kube_view::KubeVerdict;
    use crate::testing::{bare, whole};

    #[test]
    fn a_run_is_held_responsible_for_new_outages_only() {
        let outage =
            |name: &str, since| Outage { name: name.into(), reason: "is down".into(), since };
        let outages = vec![outage("known", None), outage("old", Some(5)), outage("new", Some(15))];
        let mut cluster = whole().host("c1", |kube| {
            let api = kube.api.as_mut().unwrap().as_mut().unwrap();
            api.components = Some(Components { outages: outages.clone(), ..Components::default() });
        });
        cluster.wanted.progress.baseline = Some(Baseline { at: 10, outages: vec!["known".into()] });
        assert_eq!(KubeView::new(&cluster.wanted, &cluster.status).new_outages(), ["new is down"]);
        cluster.wanted.progress.interrupted_run = Some(Ulid::from_parts(10_000, 0).to_string());
        let resumed = KubeView::new(&cluster.wanted, &cluster.status).baseline();
        assert_eq!(resumed, Baseline { at: 10, outages: vec!["known".into(), "old".into()] });
        let judged = judge(&cluster.wanted, &cluster.status).unwrap();
        assert_eq!(judged.verdict, KubeVerdict::Degraded);
        assert!(judged.sentence.ends_with("known is down; old is down; new is down"), "{judged:?}");
    }

    #[test]
    fn components_are_unchecked_until_one_api_server_lists_them() {
        let answers = |unchecked: Option<&'static str>| {
            move |kube: &mut KubeHost| {
                kube.api.as_mut().unwrap().as_mut().unwrap().components = Some(Components {
                    unchecked: unchecked.map(Into::into),
                    ..Components::default()
                });
            }
        };
        let cluster = whole().host("c1", answers(Some("Forbidden")));
        let finding =
            KubeView::new(&cluster.wanted, &cluster.status).unchecked_components().unwrap();
        assert!(finding.ends_with("could not be checked: Forbidden"), "{finding}");
        let cluster = cluster.host("c2", answers(None));
        assert_eq!(KubeView::new(&cluster.wanted, &cluster.status).unchecked_components(), None);
    }

    #[test]
    fn diagnosis_names_the_objects_that_use_a_lost_api_server() {
        let clients = [("proxy", "https://10.0.0.1:6443"), ("agent", "10.0.0.2")];
        let cluster = whole().host("c2", |kube| {
            let api_clients = clients.map(|(object, server)| (object.into(), server.into())).into();
            kube.api.as_mut().unwrap().as_mut().unwrap().components =
                Some(Components { api_clients, ..Components::default() });
        });
        let cluster = cluster.host("c1", |kube| *kube = bare());
        let sentence = judge(&cluster.wanted, &cluster.status).unwrap().sentence;
        assert!(
            sentence.ends_with("; proxy still points to the API server https://10.0.0.1:6443"),
            "{sentence}"
        );
    }

    #[test]
    fn a_control_plane_that_lacks_what_another_has_is_named() {
        let cluster = whole()
            .host("c1", |kube| kube.features = vec!["a".into(), "k8s-certs-renew.timer".into()])
            .host("c2", |kube| kube.features = vec!["a".into()]);
        let judged = judge(&cluster.wanted, &cluster.status).unwrap();
        assert_eq!(judged.findings[1].reasons, ["lacks k8s-certs-renew.timer, which c1 has"]);
        assert!(judged.next.contains("c2") && !judged.next.contains("c1"), "{}", judged.next);
    }
}
