//! A stand-in for a host that answers the collector's batches from memory, where real processes would be too many.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

/// The files and units of a host on which commands run as root. Directories exist where they have a file.
#[derive(Debug, Clone, Default)]
pub struct VirtualHost {
    /// The content of each file by path. Every file is executable.
    pub files: BTreeMap<String, String>,
    /// The output of `systemctl show` for each unit, without its `Id`.
    pub units: BTreeMap<String, String>,
}

impl VirtualHost {
    /// Adds a file.
    #[must_use]
    pub fn file(mut self, path: &str, text: &str) -> Self {
        self.files.insert(path.to_owned(), text.to_owned());
        self
    }

    /// Adds a loaded unit with these properties, which are separated by spaces.
    #[must_use]
    pub fn unit(mut self, name: &str, properties: &str) -> Self {
        self.units
            .insert(name.to_owned(), format!("LoadState=loaded {properties}").replace(' ', "\n"));
        self
    }

    /// Answers the script of a batch. `run` gets each command line, and returns its output, or `None` if it fails.
    pub fn answer(&self, script: &str, run: impl Fn(&str) -> Option<String>) -> String {
        let requests = &script[script.rfind("filter_lines \"$path\"; done; }").unwrap()..];
        let mut text = String::new();
        for request in lines(requests).iter().filter(|it| it.len() > 2 && it[0] == "section") {
            let at = request
                .iter()
                .position(|it| it.starts_with("print_") || it.starts_with("run"))
                .unwrap();
            let (section, function, words) = (&request[1], &*request[at], &request[at + 1..]);
            let (status, said) = match function {
                "run" | "run_log" => run(&words.join(" ")).map_or((1, String::new()), |it| (0, it)),
                "run_folded" => {
                    (0, run(&words.join(" ")).map_or_else(|| "1".to_owned(), |it| it + "\n0"))
                }
                "print_units" => (0, words.iter().map(|it| self.shown(it)).collect()),
                _ => (0, String::new()),
            };
            text += &section_of(section, &format!("{status}\n{said}"));
            if function == "print_binaries" {
                let found = words.iter().map(|it| (it, format!("/usr/local/bin/{it}")));
                let found = found.filter(|it| self.files.contains_key(&it.1));
                text.extend(found.map(|(name, path)| {
                    section_of(&format!("{section} {name}"), &format!("x {path}"))
                }));
            } else if request[at - 2] == "with_paths" {
                text += &self.of_paths(section, function, self.passing(&request[at - 1], words));
            }
        }
        format!("== user\n|0\n{text}== end\n")
    }

    fn shown(&self, name: &str) -> String {
        let properties =
            self.units.get(name).map_or("LoadState=not-found\nActiveState=inactive", |it| it);
        format!("Id={name}.service\n{properties}\n\n")
    }

    /// Returns the paths that match one of the patterns, and pass `test` with this option.
    fn passing(&self, option: &str, patterns: &[String]) -> BTreeSet<&str> {
        let paths =
            self.files.keys().flat_map(|it| Path::new(it).ancestors()).filter_map(Path::to_str);
        let passes = |path: &&str| match (option, self.files.get(*path)) {
            ("-e" | "-r" | "-w" | "-x", _) | ("-d", None) | ("-f", Some(_)) => true,
            ("-s", Some(text)) => !text.is_empty(),
            _ => false,
        };
        paths
            .filter(passes)
            .filter(|path| patterns.iter().any(|it| matches(it.trim_end_matches('/'), path)))
            .collect()
    }

    fn of_paths(&self, section: &str, function: &str, paths: BTreeSet<&str>) -> String {
        let one = |(at, path): (usize, &str)| {
            let text = self.files.get(path).map_or("", |it| it);
            let of_file = |text: &str| section_of(&format!("{section} {path}"), text);
            let mode = if self.files.contains_key(path) { "81a4" } else { "41ed" };
            match function {
                // A directory also answers for a pattern that ends with a slash.
                "print_paths" if !self.files.contains_key(path) => format!("|{path}\n|{path}/\n"),
                "print_paths" => format!("|{path}\n"),
                "print_statuses" => {
                    format!("|{mode}|{}|{at}||{at}|0|1:{at}|0|root|root\t{path}\n", text.len())
                }
                "print_lines" | "print_first_lines" => of_file(text),
                "print_bytes" => of_file(&format!("0\n{}", hex::encode(text))),
                "print_directories" => of_file(path),
                _ => String::new(),
            }
        };
        paths.into_iter().enumerate().map(one).collect()
    }
}

fn section_of(name: &str, text: &str) -> String {
    format!("== {name}\n") + &text.lines().flat_map(|it| ["|", it, "\n"]).collect::<String>()
}

/// Whether a path matches a pattern, in which `*` stands for any part of a name.
fn matches(pattern: &str, path: &str) -> bool {
    let Some((start, end)) = pattern.split_once('*') else { return pattern == path };
    let Some(rest) = path.strip_prefix(start) else { return false };
    (0..=rest.find('/').unwrap_or(rest.len())).any(|at| matches(end, &rest[at..]))
}

/// Splits shell code into lines of words, as far as single quotes and backslashes go.
pub fn lines(code: &str) -> Vec<Vec<String>> {
    let (mut lines, mut words, mut word) = (Vec::new(), Vec::new(), String::new());
    let mut characters = code.chars().chain(['\n']);
    while let Some(character) = characters.next() {
        match character {
            '\'' => word.extend(characters.by_ref().take_while(|it| *it != '\'')),
            '\\' => word.extend(characters.next()),
            ' ' | ';' | '\n' => {
                words.extend(Some(std::mem::take(&mut word)).filter(|it| !it.is_empty()));
            }
            other => word.push(other),
        }
        if character == '\n' {
            lines.push(std::mem::take(&mut words));
        }
    }
    lines
}
