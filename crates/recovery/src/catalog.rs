//! Embeds the built-in playbooks, and lists what a playbook may name.

pub mod reference;

use include_dir::{Dir, include_dir};
use rrecover_playbook::modules::{Args, Module};
use rrecover_playbook::playbook::{Catalog, Library, Signature};
use rrecover_steps::modules;
use serde_json::{Map, Value};
use std::io;
use std::path::{Path, PathBuf};

/// The directory `playbooks/` of the source tree.
static BUILT_IN: Dir<'static> = include_dir!("$CARGO_MANIFEST_DIR/../../playbooks");
const LIBRARY: Library = Library(&BUILT_IN);

/// The directory `templates/` of the source tree.
static TEMPLATES: Dir<'static> = include_dir!("$CARGO_MANIFEST_DIR/../../templates");

/// The names of the built-in playbooks, sorted.
pub fn built_in_names() -> Vec<String> {
    LIBRARY.names()
}

/// A built-in playbook's name as it is listed: without `.yml`, and with hyphens.
pub fn plain_name(name: &str) -> String {
    name.trim_end_matches(".yml").replace('_', "-")
}

/// The text of a built-in playbook; the name may carry `.yml` and underscores.
pub fn built_in_text(name: &str) -> Option<&'static str> {
    LIBRARY.text(name)
}

/// The texts of all built-in files, those that playbooks import included.
pub fn built_in_texts() -> Vec<&'static str> {
    fn below(directory: &'static Dir<'static>) -> Vec<&'static str> {
        let own = directory.files().filter_map(include_dir::File::contents_utf8);
        own.chain(directory.dirs().flat_map(below)).collect()
    }
    below(&BUILT_IN)
}

/// The first sentence of a built-in playbook's first comment: what it does.
pub fn built_in_title(name: &str) -> Option<String> {
    LIBRARY.title(name)
}

/// Writes every built-in file below `directory`, which must not hold any of them yet. Templates go to
/// `templates` in it, where the exported playbooks find them.
pub fn export(directory: &Path) -> io::Result<Vec<PathBuf>> {
    let mut written = LIBRARY.export(directory)?;
    written.extend(Library(&TEMPLATES).export(&directory.join("templates"))?);
    Ok(written)
}

/// What playbooks may name: every module of [`modules::REGISTRY`], and the built-in playbooks.
#[derive(Debug, Clone, Copy, Default)]
pub struct Modules;

impl Catalog for Modules {
    fn find(&self, name: &str) -> Option<Signature> {
        modules::find(name).map(Signature::of)
    }

    fn names(&self) -> Vec<&'static str> {
        modules::REGISTRY.iter().map(|module| module.name()).collect()
    }

    fn lookups(&self) -> Vec<&'static str> {
        rrecover_playbook::template::lookups()
    }

    fn preview(&self, module: &str, args: &Map<String, Value>) -> Vec<String> {
        modules::find(module).map_or_default(|module| module.preview(&Args(args.clone())))
    }

    fn module(&self, name: &str) -> Option<&'static dyn Module> {
        modules::find(name)
    }

    fn built_in(&self) -> Option<&'static Dir<'static>> {
        Some(&BUILT_IN)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rrecover_playbook::playbook::load;

    #[test]
    fn built_in_playbooks_are_found_however_they_are_spelled() {
        assert!(built_in_names().contains(&"ping".to_owned()));
        assert_eq!(built_in_text("ping"), built_in_text("ping.yml"));
        for name in built_in_names() {
            let title = built_in_title(&name).unwrap();
            assert!(title.ends_with('.') && title.len() < 110, "{name}: {title}");
        }
        let problem = load("pnig", &Modules).unwrap_err().to_string();
        assert!(problem.contains("there is no built-in playbook or file `pnig`"), "{problem}");
        assert!(problem.contains("did you mean `ping`"), "{problem}");
    }

    #[test]
    fn an_export_never_overwrites() {
        let directory = tempfile::tempdir().unwrap();
        let written = export(directory.path()).unwrap();
        assert!(written.contains(&directory.path().join("ping.yml")));
        assert!(written.contains(&directory.path().join("templates/kubeadm-join.yaml.j2")));
        let again = export(directory.path()).unwrap_err();
        assert_eq!(again.kind(), io::ErrorKind::AlreadyExists);
    }
}
