//! Tests that `variables.yml` matches the variables that playbooks, templates and the decision read.

use super::*;
use crate::catalog::{TEMPLATES, built_in_texts};
use minijinja::Environment;
use regex::Regex;
use serde_json::Value;
use std::collections::BTreeSet;
use std::path::Path;

/// What the engine and Jinja define, besides facts.
const PROVIDED: [&str; 13] = [
    "cluster",
    "group_names",
    "groups",
    "hostvars",
    "inventory_hostname",
    "item",
    "lookup",
    "namespace",
    "omit",
    "range",
    "rr_changed_hosts",
    "rr_undo",
    "run_id",
];

/// The files in which the program itself reads variables.
const READERS: [&str; 10] = [
    include_str!("../../../../state/src/wanted/mod.rs"),
    include_str!("../../../../state/src/warning.rs"),
    include_str!("../../../../state/src/repair.rs"),
    include_str!("../../../../state/src/kube/paths.rs"),
    include_str!("../../../../state/src/paths.rs"),
    include_str!("../../../../inventory/src/wanted.rs"),
    include_str!("../../../../inventory/src/wanted/events.rs"),
    include_str!("../../../../inventory/src/wanted/purpose.rs"),
    include_str!("../../../../recovery/src/salvage/build.rs"),
    include_str!("../../../../recovery/src/wanted.rs"),
];

/// The variables in a playbook and in all that it imports.
#[derive(Default)]
struct Names {
    read: BTreeSet<String>,
    set: BTreeSet<String>,
}

impl Names {
    /// Those that have to come from the operator.
    fn inputs(playbook: &str) -> BTreeSet<String> {
        let mut names = Self::default();
        names.file(
            &Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../../playbooks"))
                .join(format!("{playbook}.yml")),
        );
        let given =
            |name: &&String| !PROVIDED.contains(&name.as_str()) && !name.starts_with("ansible_");
        names.read.difference(&names.set).filter(given).cloned().collect()
    }

    fn file(&mut self, path: &Path) {
        let documents =
            rrecover_base::yaml::parse("", &std::fs::read_to_string(path).unwrap()).unwrap();
        self.value(path.parent().unwrap(), "", &documents[0].value());
    }

    fn value(&mut self, directory: &Path, key: &str, value: &Value) {
        match (key, value) {
            (_, Value::Array(items)) => items.iter().for_each(|it| self.value(directory, key, it)),
            (_, Value::Object(map)) => {
                if matches!(key, "vars" | "set_fact") {
                    self.set.extend(map.keys().cloned());
                }
                map.iter().for_each(|(key, value)| self.value(directory, key, value));
            }
            ("import_playbook", Value::String(file)) => self.file(&directory.join(file)),
            ("register" | "loop_var", Value::String(name)) => self.set.extend([name.clone()]),
            ("instead", Value::String(name)) => self.read.extend([name.clone()]),
            ("when" | "until" | "failed_when" | "changed_when" | "that", Value::String(text)) => {
                self.template(&format!("{{{{ {text} }}}}"));
            }
            (_, Value::String(text)) => match TEMPLATES.get_file(text) {
                Some(file) => self.template(file.contents_utf8().unwrap()),
                None => self.template(text),
            },
            _ => {}
        }
    }

    fn template(&mut self, text: &str) {
        // Ansible keeps the backslashes in string literals, and Jinja alone rejects some of them.
        let text = text.replace('\\', "/");
        let environment = Environment::new();
        let template = environment.template_from_str(&text);
        let template = template.unwrap_or_else(|error| panic!("{text}: {error}"));
        self.read.extend(template.undeclared_variables(false));
    }
}

/// The string literals of [`READERS`] that have the form of a variable's name.
fn literals() -> BTreeSet<String> {
    let literal = Regex::new(r#"(?:"|\{\{ )([a-z][a-z0-9]*(?:_[a-z0-9]+)*)(?:"| \|)"#).unwrap();
    let mut found = BTreeSet::new();
    for text in READERS {
        let code = text.split("#[cfg(test)]\nmod tests {").next().unwrap();
        found.extend(literal.captures_iter(code).map(|name| name[1].to_owned()));
    }
    found
}

#[test]
fn every_playbook_has_a_purpose_and_an_example() {
    let names = built_in_names();
    for playbook in parse().unwrap().iter().flat_map(|group| &group.playbooks) {
        assert!(playbook == PROBING || names.contains(playbook), "`{playbook}` does not exist");
    }
    for name in names {
        let reference = Reference::of(&name).unwrap();
        let example = format!("rrecover play {name} ");
        let examples: Vec<_> =
            reference.examples.iter().filter(|line| line.starts_with(&example)).collect();
        assert!(!examples.is_empty(), "`{name}` has no example");
        for variable in reference.variables().filter(|variable| variable.required) {
            let option = format!("-e {}=", variable.name);
            assert!(examples.iter().any(|line| line.contains(&option)), "{examples:?}");
        }
        let unique: BTreeSet<_> = reference.variables().map(|variable| &variable.name).collect();
        assert_eq!(unique.len(), reference.variables().count(), "`{name}` has a variable twice");
    }
}

#[test]
fn every_variable_in_a_playbook_is_declared_for_it() {
    assert!(Names::inputs("recover-control-plane").contains("rr_may_lack_writes"));
    let mut missing = Vec::new();
    for playbook in Reference::all() {
        let mut inputs = Names::inputs(&playbook.name);
        inputs.retain(|name| playbook.variables().all(|variable| variable.name != *name));
        missing.extend(inputs.iter().map(|name| format!("{}: {name}", playbook.name)));
    }
    assert!(missing.is_empty(), "add these to variables.yml: {missing:#?}");
}

#[test]
fn an_alias_declares_the_variables_of_its_playbook() {
    let declared = |playbook: &str| -> Vec<String> {
        Reference::of(playbook).unwrap().variables().map(|variable| variable.name.clone()).collect()
    };
    for (alias, playbook) in [
        ("recover-single-node", "recover-control-plane"),
        ("deprecate-master", "remove-node"),
        ("deprecate-node", "remove-node"),
    ] {
        assert_eq!(declared(alias), declared(playbook), "{alias}");
    }
}

#[test]
fn every_variable_that_the_program_reads_is_declared() {
    let other_words = "all container db directory docker embedded etcd false host kind kubeadm lb log no off on process salvage salvages scale server snake_case stacked true ungrouped yes";
    let mut missing = literals();
    assert!(missing.contains("rr_fence_confirmed"));
    missing.retain(|name| other_words.split(' ').all(|word| word != name));
    missing.retain(|name| !name.starts_with("ansible_") && variables().all(|it| it.name != *name));
    assert!(missing.is_empty(), "add these to variables.yml: {missing:?}");
}

#[test]
fn every_declared_variable_is_read() {
    let mut read = literals();
    read.extend(built_in_names().iter().flat_map(|name| Names::inputs(name)));
    for variable in variables() {
        assert!(read.contains(&variable.name), "nothing reads `{}`", variable.name);
    }
}

#[test]
fn declared_defaults_are_those_of_the_playbooks() {
    let texts = built_in_texts().concat();
    let mut compared = 0;
    for variable in variables() {
        let Some(declared) = variable.literal_default() else { continue };
        let default = format!(r"[ (]{} \| default\('?([\w./-]+)'?\)", variable.name);
        let default = Regex::new(&default).unwrap();
        // The plays of a distribution may have a default of their own.
        let used: Vec<_> = default.captures_iter(&texts).map(|found| found[1].to_owned()).collect();
        let used: Vec<_> = used.into_iter().filter(|value| value != "omit").collect();
        assert!(
            used.is_empty() || used.contains(&declared.to_owned()),
            "{}: {used:?}",
            variable.name
        );
        compared += used.len();
    }
    assert!(compared > 30, "only {compared} defaults were found");
}
