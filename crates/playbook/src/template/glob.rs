//! Finds local files by glob pattern.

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
            let directory = if base.is_empty() { "." } else { base };
            let names = std::fs::read_dir(directory).into_iter().flatten().flatten();
            let names = names.filter_map(|entry| entry.file_name().into_string().ok());
            let mut names: Vec<String> = names
                .filter(|name| name.starts_with('.') == part.starts_with('.') && fits(part, name))
                .collect();
            names.sort();
            names.iter().map(|name| join(name)).collect()
        };
        found = found.iter().flat_map(below).collect();
    }
    found.retain(|path| Path::new(path).is_file());
    found
}

/// Whether a name fits a pattern with `*`, `?` and `[…]`.
fn fits(pattern: &str, name: &str) -> bool {
    let mut regex = String::from("^(?s:");
    let mut rest = pattern;
    while let Some(character) = rest.chars().next() {
        rest = rest.get(character.len_utf8()..).unwrap_or_default();
        match character {
            '*' => regex.push_str(".*"),
            '?' => regex.push('.'),
            '[' => match rest.split_once(']').filter(|(class, _)| !class.is_empty()) {
                Some((class, after)) => {
                    let class =
                        class.strip_prefix('!').map_or(class.to_owned(), |c| format!("^{c}"));
                    regex.push_str(&format!(
                        "[{}]",
                        class.replace('\\', "\\\\").replace('[', "\\[")
                    ));
                    rest = after;
                }
                None => regex.push_str("\\["),
            },
            other => regex.push_str(&regex::escape(other.encode_utf8(&mut [0; 4]))),
        }
    }
    regex.push_str(")$");
    regex::Regex::new(&regex).is_ok_and(|regex| regex.is_match(name))
}
