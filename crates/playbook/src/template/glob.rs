//! Finds local files by glob pattern.

use crate::wildcard::wildcard;
use std::path::Path;

/// The files (no directories) that match a pattern, sorted.
pub(super) fn glob(pattern: &str) -> Vec<String> {
    let root = if pattern.starts_with('/') { "/" } else { "" };
    let mut found = vec![root.to_owned()];
    for part in pattern.split('/').filter(|part| !part.is_empty()) {
        let below = |base: &String| -> Vec<String> {
            let join = |name: &str| match base.as_str() {
                "" => name.to_owned(),
                "/" => format!("/{name}"),
                base => format!("{base}/{name}"),
            };
            if !part.contains(['*', '?', '[']) {
                return Some(join(part))
                    .filter(|path| Path::new(path).exists())
                    .into_iter()
                    .collect();
            }
            let pattern = wildcard(part);
            let directory = if base.is_empty() { "." } else { base };
            let names = std::fs::read_dir(directory).into_iter().flatten().flatten();
            let names = names.filter_map(|entry| entry.file_name().into_string().ok());
            let mut names: Vec<String> = names
                .filter(|name| {
                    name.starts_with('.') == part.starts_with('.') && pattern.matches(name)
                })
                .collect();
            names.sort();
            names.iter().map(|name| join(name)).collect()
        };
        found = found.iter().flat_map(below).collect();
    }
    found.retain(|path| Path::new(path).is_file());
    found
}
