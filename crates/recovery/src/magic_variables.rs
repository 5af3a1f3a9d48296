//! Provides the magic variables through which playbooks read the command line.

use super::run::Run;
use serde_json::{Map, Value, json};
use std::path::Path;

/// The ansible-core version that rrecover is compatible with and reports to playbooks. Kubespray checks this version
/// and refuses untested ones.
const ANSIBLE: (u64, u64, u64) = (2, 19, 14);

impl Run {
    /// Returns the magic variables, such as `ansible_check_mode`, that are the same for every host and task.
    pub(super) fn magic(&self) -> Map<String, Value> {
        let run_tags = match self.selection.tags.as_slice() {
            [] => json!(["all"]),
            tags => json!(tags),
        };
        let mut magic = Map::from_iter([
            ("ansible_check_mode".to_owned(), json!(self.options.check)),
            ("ansible_diff_mode".to_owned(), json!(self.options.diff)),
            ("ansible_forks".to_owned(), json!(self.session.forks)),
            ("ansible_verbosity".to_owned(), json!(self.options.verbosity)),
            ("ansible_run_tags".to_owned(), run_tags),
            ("ansible_skip_tags".to_owned(), json!(self.selection.skip_tags)),
            ("ansible_inventory_sources".to_owned(), json!(self.sources())),
            ("ansible_version".to_owned(), version()),
        ]);
        if let Some(limit) = &self.selection.limit {
            magic.insert("ansible_limit".to_owned(), json!(limit));
        }
        magic
    }

    /// Returns the inventory sources, with files and directories as absolute paths.
    fn sources(&self) -> Vec<String> {
        let absolute = |source: &String| {
            let path = Path::new(source);
            let path = path.exists().then(|| std::path::absolute(path).ok()).flatten();
            path.map_or_else(|| source.clone(), |path| path.display().to_string())
        };
        self.session.sources.iter().map(absolute).collect()
    }
}

fn version() -> Value {
    let (major, minor, revision) = ANSIBLE;
    let full = format!("{major}.{minor}.{revision}");
    json!({"full": full, "major": major, "minor": minor, "revision": revision, "string": full})
}
