//! Indexes a `known_hosts` file by host, so that a lookup stays fast with ten thousand hosts.

use std::collections::HashMap;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::{LazyLock, Mutex, PoisonError};

static FILES: LazyLock<Mutex<HashMap<PathBuf, Index>>> = LazyLock::new(Mutex::default);

#[derive(Default)]
struct Index {
    content: Vec<u8>,
    lines: Vec<Range<usize>>,
    /// Lines by the plain names in them.
    named: HashMap<String, Vec<usize>>,
    /// Lines with markers, patterns or hashes: they may be about any host.
    others: Vec<usize>,
}

/// The lines of `content`, which `file` has now, that may be about one of `names`; each with its number, from 1.
pub(super) fn lines_about(file: &Path, content: Vec<u8>, names: &[String]) -> Vec<(usize, String)> {
    let mut files = FILES.lock().unwrap_or_else(PoisonError::into_inner);
    let index = files.entry(file.to_owned()).or_default();
    if index.content != content {
        index.update(content);
    }
    let named = names.iter().filter_map(|name| index.named.get(name)).flatten();
    let mut found: Vec<usize> = named.chain(&index.others).copied().collect();
    found.sort_unstable();
    found.dedup();
    let line = |at: usize| String::from_utf8_lossy(&index.content[index.lines[at].clone()]);
    found.into_iter().map(|at| (at + 1, line(at).into_owned())).collect()
}

impl Index {
    /// Of a file that has only grown, just the new lines are read.
    fn update(&mut self, content: Vec<u8>) {
        if !(self.content.ends_with(b"\n") && content.starts_with(&self.content)) {
            *self = Self::default();
        }
        let mut start = self.content.len();
        for line in content[start..].split_inclusive(|byte| *byte == b'\n') {
            let text = String::from_utf8_lossy(line);
            let hosts = text.split_whitespace().next().unwrap_or_default();
            if hosts.contains(['@', '*', '?', '|']) {
                self.others.push(self.lines.len());
            } else {
                for name in hosts.split(',') {
                    self.named.entry(name.to_lowercase()).or_default().push(self.lines.len());
                }
            }
            self.lines.push(start..start + line.len());
            start += line.len();
        }
        self.content = content;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_follows_a_file_that_grows_or_is_written_anew() {
        let about_a = |text: &str| -> Vec<usize> {
            let lines = lines_about(Path::new("index"), text.into(), &["a".to_owned()]);
            lines.into_iter().map(|(number, _)| number).collect()
        };
        assert_eq!(about_a("b k\nc,A k\n"), [2]);
        assert_eq!(about_a("b k\nc,A k\n\n@revoked a k\n|1|s|h k\n? k\na"), [2, 4, 5, 6, 7]);
        assert_eq!(about_a("b k\nc,A k\n\n@revoked a k\n|1|s|h k\n? k\nab k"), [2, 4, 5, 6]);
        assert_eq!(about_a("a k\r\nb k\r\n"), [1]);
    }
}
