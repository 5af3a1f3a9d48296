//! Discovers the kinds of objects that an API server stores.

use super::read::Take;
use super::{Api, ReadError, text};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};

/// Objects of one kind.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Kind {
    /// `Deployment`; that of a custom resource has its group behind it, since others may have the same.
    pub name: String,
    /// Where all of them are listed.
    pub path: String,
    /// Whether they are in namespaces.
    pub namespaced: bool,
}

impl Kind {
    /// Its name in paths and for `kubectl`: `deployments`.
    pub fn resource(&self) -> &str {
        self.path.rsplit('/').next().unwrap_or_default()
    }
}

/// What others make anew by themselves: of no use in a comparison.
const GENERATED: [&str; 7] = [
    "csinodes",
    "csistoragecapacities",
    "events",
    "ipaddresses",
    "leases",
    "leasecandidates",
    "volumeattachments",
];

/// The kinds that are kept in this API server's own etcd; those that others generate only with `generated`.
pub async fn kinds(api: &Api<'_>, generated: bool) -> Result<Vec<Kind>, ReadError> {
    Ok(discover(api, generated).await?.0)
}

/// The paths of the API groups whose kinds are not known, each with the reason.
pub(super) type Unlisted = BTreeMap<String, String>;

/// The [`kinds`], and what they leave out.
pub(super) async fn discover(
    api: &Api<'_>,
    generated: bool,
) -> Result<(Vec<Kind>, Unlisted), ReadError> {
    let groups = ["/apis", "/apis/apiregistration.k8s.io/v1/apiservices"].map(str::to_owned);
    let groups = api.read(&groups, Groups::default()).await?;
    let paths = groups.paths();
    let resources = Resources {
        generated,
        custom: groups.custom,
        unlisted: groups.unlisted,
        ..Default::default()
    };
    let Resources { kinds, mut unlisted, .. } = api.read(&paths, resources).await?;
    // Metrics are not objects that anybody stores.
    unlisted.retain(|path, _| !path.contains("metrics.k8s.io/"));
    Ok((kinds, unlisted))
}

/// Versions of groups, and who serves them.
#[derive(Default)]
struct Groups {
    /// With the preferred version of each group first.
    versions: Vec<String>,
    unlisted: Unlisted,
    /// The groups of custom resources. Their names do not tell: some end in `.k8s.io`.
    custom: BTreeSet<String>,
}

impl Groups {
    fn paths(&self) -> Vec<String> {
        let all = self.versions.iter().map(|version| format!("/apis/{version}"));
        let own = all.filter(|path| !self.unlisted.contains_key(path));
        std::iter::once("/api/v1".to_owned()).chain(own).collect()
    }
}

impl Take for Groups {
    fn item(&mut self, path: &str, item: Value) {
        if path != "/apis" {
            let (group, version) = (text(&item, "/spec/group"), text(&item, "/spec/version"));
            if !item["spec"]["service"].is_null() {
                self.refused(
                    &format!("/apis/{group}/{version}"),
                    "another API server serves this API group".to_owned(),
                );
            }
            // Built-in groups have `onstart` there.
            if item["metadata"]["labels"]["kube-aggregator.kubernetes.io/automanaged"] == "true" {
                self.custom.insert(group.to_owned());
            }
            return;
        }
        let preferred = text(&item, "/preferredVersion/groupVersion").to_owned();
        let versions = item["versions"].as_array().into_iter().flatten();
        let others = versions.map(|version| text(version, "/groupVersion").to_owned());
        let others = others.filter(|version| *version != preferred);
        let all: Vec<String> = std::iter::once(preferred.clone()).chain(others).collect();
        self.versions.extend(all);
    }

    fn refused(&mut self, path: &str, reason: String) {
        self.unlisted.insert(path.to_owned(), reason);
    }
}

#[derive(Default)]
struct Resources {
    generated: bool,
    custom: BTreeSet<String>,
    kinds: Vec<Kind>,
    unlisted: Unlisted,
    /// Resources with their groups: older versions have them, too.
    known: BTreeSet<String>,
}

impl Take for Resources {
    fn item(&mut self, path: &str, item: Value) {
        let resource = text(&item, "/name");
        let group = path.trim_start_matches("/apis/").split('/').next().unwrap_or_default();
        let can = |verb: &str| {
            item["verbs"].as_array().is_some_and(|verbs| verbs.iter().any(|one| one == verb))
        };
        // What nobody can create is not kept, but worked out.
        let kept = !resource.contains('/') && can("list") && can("create");
        let own =
            !group.contains('.') || group.ends_with(".k8s.io") && !self.custom.contains(group);
        if !kept || (own && !self.generated && GENERATED.contains(&resource)) {
            return;
        }
        if !self.known.insert(format!("{resource}.{group}")) {
            return;
        }
        let kind = text(&item, "/kind");
        let name = if own { kind.to_owned() } else { format!("{kind}.{group}") };
        let namespaced = item["namespaced"] == true;
        self.kinds.push(Kind { name, path: format!("{path}/{resource}"), namespaced });
    }

    fn refused(&mut self, path: &str, reason: String) {
        self.unlisted.insert(path.to_owned(), reason);
    }
}
