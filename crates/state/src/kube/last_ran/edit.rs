//! Compares a static pod or the kubelet's configuration with a reference, setting by setting, and reverts single settings.

use super::pod::{PodSpec, mask_all, remove_defaults};
use super::secrets::{REDACTED, without_digests};
use serde_json::{Map, Value};

/// The fields of a pod that are compared, besides those of its first container.
const OF_POD: [&str; 6] =
    ["hostNetwork", "hostAliases", "nodeSelector", "restartPolicy", "securityContext", "volumes"];
/// The same for that container. Its flags are compared one by one.
const OF_CONTAINER: [&str; 8] = [
    "image",
    "env",
    "livenessProbe",
    "readinessProbe",
    "startupProbe",
    "resources",
    "securityContext",
    "volumeMounts",
];
/// The fields of a probe that are only more patient with a higher value, each with its default.
const TIMING: [(&str, u64); 4] = [
    ("failureThreshold", 3),
    ("initialDelaySeconds", 0),
    ("periodSeconds", 10),
    ("timeoutSeconds", 1),
];
/// The fields that a mirror pod has although its manifest may not, each with that value.
const IMPLIED: [(&str, &str); 3] = [("restartPolicy", "Always"), ("scheme", "HTTP"), ("type", "")];

/// One step from a value to a part of it.
#[derive(Debug, Clone, PartialEq, Eq)]
enum Step {
    Field(String),
    /// The item of a list in which this field has this value.
    Item(&'static str, Value),
    First,
}

/// A setting that differs from its reference. Secrets in its values are masked.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Edit {
    /// A flag with its dashes, or the names of a field and its parents with dots between them.
    pub name: String,
    /// `None` if the setting is absent.
    pub own: Option<Value>,
    /// The same in the reference.
    pub reference: Option<Value>,
    /// Where a field is in its document.
    place: Vec<Step>,
}

impl Edit {
    /// Returns the edit of a flag. `name` has no dashes.
    pub fn of_flag(name: &str, own: Option<String>, reference: Option<String>) -> Self {
        let (own, reference) = (own.map(Value::from), reference.map(Value::from));
        Self { name: format!("--{name}"), own, reference, place: Vec::new() }
    }

    /// Returns the name of a flag without its dashes, and the value that reverts it; `None` for a field.
    pub fn flag(&self) -> Option<(String, Option<String>)> {
        Some((self.name.strip_prefix("--")?.to_owned(), self.reference.as_ref().map(shown)))
    }

    /// Returns the present value as text; empty if there is none.
    pub fn value(&self) -> String {
        self.own.as_ref().map_or_default(shown)
    }

    /// Whether the reference's value is known, and is no digest.
    pub fn is_revertible(&self) -> bool {
        self.reference.as_ref().is_none_or(|it| !it.to_string().contains(REDACTED))
    }

    /// Describes the difference. `who` names the reference.
    pub fn describe(&self, who: &str) -> String {
        let name = &self.name;
        match (self.own.as_ref().map(shown), self.reference.as_ref().map(shown)) {
            (Some(own), Some(other)) => format!("`{name}` is `{own}`, but {who} has `{other}`"),
            (Some(own), None) => format!("`{name}` is `{own}`, but {who} does not set it"),
            (None, other) => {
                format!("`{name}` is not set, but {who} has `{}`", other.unwrap_or_default())
            }
        }
    }

    /// Describes the reversal, as an imperative phrase.
    pub fn reversal(&self) -> String {
        let joint = if self.flag().is_some() { "=" } else { ": " };
        match &self.reference {
            Some(value) => format!("set `{}{joint}{}`", self.name, shown(value)),
            None => format!("remove `{}`", self.name),
        }
    }

    /// Gives the field in `document` the reference's value.
    pub fn revert_in(&self, document: &mut Value) -> Option<()> {
        let (last, parents) = self.place.split_last()?;
        let mut parent = document;
        for step in parents {
            parent = match step {
                Step::Field(name) => {
                    let is_list = matches!(last, Step::Item(..)) && Some(step) == parents.last();
                    let empty =
                        if is_list { Vec::<Value>::new().into() } else { Map::new().into() };
                    let child = parent.as_object_mut()?.entry(name).or_insert(Value::Null);
                    *child = Some(child.take()).filter(|it| !it.is_null()).unwrap_or(empty);
                    child
                }
                Step::Item(key, id) => {
                    parent.as_array_mut()?.iter_mut().find(|it| it[key] == *id)?
                }
                Step::First => parent.get_mut(0)?,
            };
        }
        match (last, self.reference.clone()) {
            (Step::Field(name), Some(value)) => {
                parent.as_object_mut()?.insert(name.clone(), value);
            }
            (Step::Field(name), None) => drop(parent.as_object_mut()?.shift_remove(name)),
            (Step::Item(key, id), value) => {
                let items = parent.as_array_mut()?;
                items.retain(|it| it[key] != *id);
                items.extend(value);
            }
            (Step::First, value) => *parent.get_mut(0)? = value?,
        }
        Some(())
    }

    /// Like [`Self::revert_in`], for a text, of which only one line changes; `None` if that is not enough.
    pub fn revert_line(&self, text: &str) -> Option<String> {
        let parsed = |text: &str| Some(rrecover_base::yaml::parse("", text).ok()?.first()?.value());
        let (mut wanted, Step::Field(field)) = (parsed(text)?, self.place.last()?) else {
            return None;
        };
        self.revert_in(&mut wanted)?;
        let (key, lines) = (format!("{field}:"), Vec::from_iter(text.split_inclusive('\n')));
        // JSON is YAML too, but a plain string is preferred.
        let values = self.reference.iter().flat_map(|it| [shown(it), it.to_string()]);
        let settings = Vec::from_iter(values.map(|it| format!("{key} {it}\n")));
        let replaced = lines.iter().enumerate().flat_map(|(at, line)| {
            let indent = line.find(&key).map(|at| &line[..at]);
            let set = settings.iter().filter_map(move |it| Some(format!("{}{it}", indent?)));
            let all = set.chain(indent.map(|_| String::new()));
            let (before, after) = (&lines[..at], &lines[at + 1..]);
            all.map(move |it| [before.concat(), it, after.concat()].concat())
        });
        let appended = settings.iter().map(|it| format!("{}\n{it}", text.trim_end()));
        replaced.chain(appended).find(|it| parsed(it).as_ref() == Some(&wanted))
    }

    /// Whether it only gives a container more time to answer a probe.
    fn is_more_patient(&self) -> bool {
        TIMING.iter().any(|(field, default)| {
            let number =
                |it: &Option<Value>| it.as_ref().and_then(Value::as_u64).unwrap_or(*default);
            self.name.ends_with(field) && number(&self.own) >= number(&self.reference)
        })
    }
}

fn shown(value: &Value) -> String {
    without_digests(&value.as_str().map_or_else(|| value.to_string(), str::to_owned))
}

/// Returns the fields in which two configurations differ.
pub fn of_configuration(own: &Value, reference: &Value) -> Vec<Edit> {
    let [mut own, mut reference] = [own.clone(), reference.clone()];
    mask_all(&mut own);
    mask_all(&mut reference);
    let mut edits = Vec::new();
    compare(&[], "", (&own, &reference), &mut edits);
    edits
}

/// Returns the fields in which two pods differ. Their flags are left out.
pub fn of_pod(own: &PodSpec, reference: &PodSpec) -> Vec<Edit> {
    let [own, reference] = [own, reference].map(|it| {
        let mut pod = it.masked().0;
        remove_defaults(&mut pod);
        pod["spec"].take()
    });
    let field = |name: &str| Step::Field(name.to_owned());
    let (mut edits, in_container) = (Vec::new(), [field("spec"), field("containers"), Step::First]);
    let containers = (&own["containers"][0], &reference["containers"][0]);
    // A shell may start the binary, or the image's entry point.
    let programs = (&containers.0["command"][0], &containers.1["command"][0]);
    let is_binary = |word: &str| !word.ends_with("sh") && !word.starts_with('-');
    if [programs.0, programs.1].iter().all(|it| it.as_str().is_some_and(is_binary)) {
        let place = [&in_container[..], &[field("command"), Step::First]].concat();
        compare(&place, "command", programs, &mut edits);
    }
    for name in OF_CONTAINER {
        let place = [&in_container[..], &[field(name)]].concat();
        compare(&place, name, (&containers.0[name], &containers.1[name]), &mut edits);
    }
    for name in OF_POD {
        compare(&[field("spec"), field(name)], name, (&own[name], &reference[name]), &mut edits);
    }
    edits.retain(|it| !it.is_more_patient());
    edits
}

/// Returns the field that identifies the items of a list, if they are objects with a name.
fn key_of(list: &Value) -> Option<&'static str> {
    ["mountPath", "name"].into_iter().find(|key| list[0][key].is_string())
}

/// Adds the differences between two values at `place` to `edits`.
fn compare(place: &[Step], name: &str, (own, other): (&Value, &Value), edits: &mut Vec<Edit>) {
    let is_whole = matches!(place.last(), Some(Step::Item(..))) || name.ends_with("Probe");
    let is_alike = |test: fn(&Value) -> bool| {
        [own, other].iter().all(|it| test(it) || (it.is_null() && !is_whole))
    };
    let mut below = |step: Step, part: &str, values| {
        let name = if name.is_empty() { part.to_owned() } else { format!("{name}.{part}") };
        compare(&[place, &[step]].concat(), &name, values, edits);
    };
    if own == other {
        return;
    }
    if is_alike(Value::is_object) {
        let fields = [own, other].into_iter().filter_map(Value::as_object).flat_map(Map::keys);
        for field in fields.collect::<indexmap::IndexSet<_>>() {
            below(Step::Field(field.clone()), field, (&own[field], &other[field]));
        }
    } else if let Some(key) = key_of(own).or(key_of(other)).filter(|_| is_alike(Value::is_array)) {
        let items = |list| super::pod::items(list);
        let ids = items(own).chain(items(other)).filter_map(|it| it[key].as_str());
        for id in ids.collect::<indexmap::IndexSet<_>>() {
            let item = |list| items(list).find(|it| it[key] == id).unwrap_or(&Value::Null);
            below(Step::Item(key, id.into()), id, (item(own), item(other)));
        }
    } else {
        let stated = |value: &Value| {
            let is_implied = IMPLIED.iter().any(|(field, it)| name.ends_with(field) && value == it);
            (!value.is_null() && !is_implied).then(|| value.clone())
        };
        let (own, reference) = (stated(own), stated(other));
        let edit = Edit { name: name.to_owned(), own, reference, place: place.to_vec() };
        edits.extend((edit.own != edit.reference).then_some(edit));
    }
}

impl PodSpec {
    /// Returns the pod without these edits; `None` if one of them does not apply to it.
    pub fn reverted(&self, edits: &[Edit]) -> Option<Self> {
        let flags: indexmap::IndexMap<_, _> = edits.iter().filter_map(Edit::flag).collect();
        let mut pod = if flags.is_empty() { self.clone() } else { self.with_flags(&flags) };
        for edit in edits.iter().filter(|it| it.flag().is_none()) {
            edit.revert_in(&mut pod.0)?;
        }
        Some(pod)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    const POD: &str = "kind: Pod\nmetadata: {name: etcd}\nspec:\n  hostNetwork: true\n  \
        volumes: [{name: data, hostPath: {path: /data}}]\n  containers:\n  - image: etcd:3\n    \
        command: [etcd, --name=a]\n    volumeMounts: [{name: data, mountPath: /data}]\n    \
        livenessProbe: {failureThreshold: 8, httpGet: {path: /livez, port: 2381}}\n";

    fn edited(from: &str, to: &str) -> (PodSpec, Vec<Edit>) {
        assert!(POD.contains(from));
        let own = PodSpec::parse(&POD.replace(from, to)).unwrap();
        let edits = of_pod(&own, &PodSpec::parse(POD).unwrap());
        (own, edits)
    }

    #[test]
    fn each_edit_of_a_pod_is_named_and_reverted() {
        for (from, to, name) in [
            ("[etcd,", "[ectd,", "command"),
            ("etcd:3", "ectd:3", "image"),
            ("  hostNetwork: true\n", "", "hostNetwork"),
            ("/livez", "/nowhere", "livenessProbe.httpGet.path"),
            ("Threshold: 8", "Threshold: 1", "livenessProbe.failureThreshold"),
            ("{path: /data}", "{path: /date}", "volumes.data.hostPath.path"),
            ("[{name: data, mountPath: /data}]", "", "volumeMounts./data"),
            (
                "    command",
                "    resources: {limits: {cpu: 1m}}\n    command",
                "resources.limits.cpu",
            ),
        ] {
            let (own, edits) = edited(from, to);
            assert_eq!(Vec::from_iter(edits.iter().map(|it| &*it.name)), [name]);
            assert_eq!(of_pod(&own.reverted(&edits).unwrap(), &PodSpec::parse(POD).unwrap()), []);
        }
    }

    #[test]
    fn defaults_and_more_patient_probes_are_no_edits() {
        for (from, to) in [
            ("Threshold: 8", "Threshold: 30, timeoutSeconds: 1, successThreshold: 1"),
            ("port: 2381", "port: 2381, scheme: HTTP"),
            ("  hostNetwork", "  restartPolicy: Always\n  securityContext: {}\n  hostNetwork"),
            ("{path: /data}", "{path: /data, type: ''}"),
        ] {
            assert_eq!(edited(from, to).1, [], "{to}");
        }
    }

    #[test]
    fn a_secret_is_neither_shown_nor_restored_from_its_digest() {
        let with = |value| json!({"env": [{"name": "TOKEN", "value": value}]});
        let edits = of_configuration(&with("hunter2"), &with("hunter3"));
        assert_eq!(edits[0].describe("it"), "`env.TOKEN.value` is `***`, but it has `***`");
        assert!(!edits[0].is_revertible());
    }

    #[test]
    fn a_reversal_keeps_the_comments_and_quotes_of_a_text() {
        let text = "# ours\na:\n  size: \"0\"\nb:\n  size: x # wrong\nmaxPods: 3\n";
        let own = json!({"a": {"size": "0"}, "b": {"size": "x"}, "maxPods": 3});
        let edits =
            of_configuration(&own, &json!({"a": {"size": "0"}, "b": {"size": "1"}, "port": 7}));
        let reverted = edits.iter().try_fold(text.to_owned(), |text, it| it.revert_line(&text));
        assert_eq!(reverted.unwrap(), "# ours\na:\n  size: \"0\"\nb:\n  size: \"1\"\nport: 7\n");
    }

    #[test]
    fn a_reversal_keeps_the_other_edits_of_a_configuration() {
        let mut own = json!({"x509": {"clientCAFile": "/a"}, "maxPods": 3, "clusterDNS": ["1"]});
        let edits = of_configuration(&own, &json!({"x509": {"clientCAFile": "/b"}}));
        let said: Vec<_> = edits.iter().map(Edit::reversal).collect();
        assert_eq!(
            said,
            ["set `x509.clientCAFile: /b`", "remove `maxPods`", "remove `clusterDNS`"]
        );
        for edit in &edits[..2] {
            edit.revert_in(&mut own).unwrap();
        }
        assert_eq!(own, json!({"x509": {"clientCAFile": "/b"}, "clusterDNS": ["1"]}));
    }
}
