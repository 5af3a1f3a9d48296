//! Lists the salvaged objects by kind and namespace: which are certain, which are not, and which are missing.

use crate::value::metadata;
use std::collections::{BTreeMap, HashMap, HashSet};
use std::fmt;

/// What is known about one key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Certainty {
    /// It has its last acknowledged value.
    Certain,
    /// It is in the new database, but may be stale, deleted or damaged.
    Uncertain,
    /// It has existed, and is not in the new database.
    Missing,
}

/// The objects of a salvaged database. It has their names, and nothing of their content.
#[derive(Debug, Default)]
pub struct Report {
    /// How many keys there are of each [`Certainty`], by kind and namespace.
    groups: BTreeMap<(String, String), [u64; 3]>,
    /// The keys that are not certain.
    named: BTreeMap<String, Certainty>,
    /// The digests of the objects' UIDs, and of the names of namespaces and of encrypted objects.
    present: HashSet<u64>,
    /// The owners and namespaces that objects refer to, by the digest of their UID or name.
    referenced: HashMap<u64, Reference>,
}

#[derive(Debug)]
struct Reference {
    /// The kind and name.
    label: String,
    /// The digest of the name, by which an encrypted owner is found.
    name: u64,
    dependents: u64,
}

fn digest(text: &str) -> u64 {
    crc_fast::checksum(crc_fast::CrcAlgorithm::Crc64Nvme, text.as_bytes())
}

/// Returns the resource and the namespace in a key such as `/registry/[GROUP/]RESOURCE/[NAMESPACE/]NAME`.
fn group(key: &str) -> (String, String) {
    let mut parts: Vec<&str> = key.split('/').skip(2).collect();
    let resource = match parts[..] {
        [] | [_] => return ("other keys".to_owned(), String::new()),
        ["minions", _] => "nodes".to_owned(),
        ["services", resource, _, _] => {
            parts.remove(0);
            resource.replace("specs", "services")
        }
        [group, resource, _, ..] if group.contains('.') => {
            parts.remove(0);
            format!("{resource}.{group}")
        }
        [resource, ..] => resource.to_owned(),
    };
    (resource, if parts.len() > 2 { parts[1].to_owned() } else { String::new() })
}

impl Report {
    pub(crate) fn add(&mut self, key: &[u8], certainty: Certainty) {
        let key = String::from_utf8_lossy(key);
        self.groups.entry(group(&key)).or_default()[certainty as usize] += 1;
        if certainty != Certainty::Certain {
            self.named.insert(key.into_owned(), certainty);
        }
    }

    /// Notes the owners and the namespace of an object, so that those that are absent can be named.
    pub(crate) fn relate(&mut self, key: &[u8], value: &[u8]) {
        let key = String::from_utf8_lossy(key);
        let name = key.rsplit('/').next().unwrap_or_default();
        if group(&key).0 == "namespaces" {
            self.present.insert(digest(&format!("Namespace {name}")));
        }
        let Some(object) = metadata(value) else {
            self.present.insert(digest(name));
            return;
        };
        self.present.insert(digest(&object.uid));
        let mut refer = |id: &str, name: &str, label: String| {
            let new = Reference { label, name: digest(name), dependents: 0 };
            self.referenced.entry(digest(id)).or_insert(new).dependents += 1;
        };
        let mut place = String::new();
        if !object.namespace.is_empty() {
            let label = format!("Namespace {}", object.namespace);
            refer(&label, &label, label.clone());
            place = format!(" in {}", object.namespace);
        }
        for owner in &object.owner_references {
            refer(&owner.uid, &owner.name, format!("{} {}{place}", owner.kind, owner.name));
        }
    }

    /// Returns how many keys have this certainty.
    pub fn total(&self, certainty: Certainty) -> u64 {
        self.groups.values().map(|counts| counts[certainty as usize]).sum()
    }

    /// Returns the certainty of a key that is in the new database, or that is known to be missing.
    pub fn certainty(&self, key: &str) -> Certainty {
        self.named.get(key).copied().unwrap_or(Certainty::Certain)
    }

    /// Describes the absent owners and namespaces that salvaged objects refer to, sorted.
    pub fn absent_owners(&self) -> Vec<String> {
        let is_absent = |(id, it): &(&u64, &Reference)| {
            !self.present.contains(id) && !self.present.contains(&it.name)
        };
        let absent = self.referenced.iter().filter(is_absent);
        let line = |it: &Reference| format!("{}, of {}", it.label.escape_debug(), it.dependents);
        let mut lines: Vec<String> = absent.map(|(_, it)| line(it)).collect();
        lines.sort();
        lines
    }
}

/// A table of the counts, and then the names of what is not certain. Control characters are escaped.
impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let width = |of: fn(&(String, String)) -> &String| {
            self.groups.keys().map(|key| of(key).len()).fold(9, usize::max).min(60)
        };
        let (first, second) = (width(|key| &key.0), width(|key| &key.1));
        writeln!(f, "{:first$}  {:second$}  CERTAIN  UNCERTAIN  MISSING", "KIND", "NAMESPACE")?;
        for ((kind, namespace), [certain, uncertain, missing]) in &self.groups {
            let [kind, namespace] = [kind, namespace].map(|it| it.escape_debug().to_string());
            writeln!(
                f,
                "{kind:first$}  {namespace:second$}  {certain:7}  {uncertain:9}  {missing:7}"
            )?;
        }
        let of = |certainty| -> Vec<String> {
            let keys = self.named.iter().filter(|(_, it)| **it == certainty);
            keys.map(|(key, _)| key.escape_debug().to_string()).collect()
        };
        for (title, lines) in [
            (
                "Absent owners and namespaces, each with its number of dependents",
                self.absent_owners(),
            ),
            ("Missing, unless they were deleted", of(Certainty::Missing)),
            ("Uncertain: salvaged, but may be stale, deleted or damaged", of(Certainty::Uncertain)),
        ] {
            if !lines.is_empty() {
                writeln!(f, "\n{title}:\n  {}", lines.join("\n  "))?;
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_names_its_kind_and_namespace() {
        for (key, kind, namespace) in [
            ("/registry/pods/shop/web-1", "pods", "shop"),
            ("/registry/minions/node1", "nodes", ""),
            ("/registry/services/specs/shop/web", "services", "shop"),
            ("/registry/services/endpoints/shop/web", "endpoints", "shop"),
            ("/registry/example.com/widgets/shop/one", "widgets.example.com", "shop"),
            ("/registry/example.com/widgets/one", "widgets.example.com", ""),
            ("compact_rev_key", "other keys", ""),
        ] {
            assert_eq!(group(key), (kind.to_owned(), namespace.to_owned()), "{key}");
        }
    }

    #[test]
    fn absent_owners_and_namespaces_are_named() {
        let mut report = Report::default();
        let owned = |namespace: &str, owner: &str| {
            let owners =
                [serde_json::json!({"kind": "Job", "name": owner, "uid": format!("{owner}-uid")})];
            serde_json::json!({"metadata": {"namespace": namespace, "ownerReferences": owners}})
                .to_string()
        };
        for (key, value) in [
            ("/registry/namespaces/shop", r#"{"metadata":{}}"#.to_owned()),
            ("/registry/jobs/shop/kept", r#"{"metadata":{"uid":"kept-uid"}}"#.to_owned()),
            ("/registry/jobs/shop/sealed", "k8s:enc:aescbc:v1:key1:…".to_owned()),
            ("/registry/pods/shop/a", owned("shop", "kept")),
            ("/registry/pods/shop/b", owned("shop", "sealed")),
            ("/registry/pods/shop/c", owned("shop", "lost")),
            ("/registry/pods/shop/d", owned("shop", "lost")),
            ("/registry/pods/gone/e", owned("gone", "kept")),
        ] {
            report.relate(key.as_bytes(), value.as_bytes());
        }
        assert_eq!(report.absent_owners(), ["Job lost in shop, of 2", "Namespace gone, of 1"]);
    }

    #[test]
    fn a_key_cannot_control_the_terminal() {
        let mut report = Report::default();
        report.add(b"/registry/pods\x1b[2J/a\n/b", Certainty::Uncertain);
        assert!(!report.to_string().contains('\x1b'), "{report}");
    }
}
