//! Finds `ansible.cfg`, and parses it as Python's `configparser` does.

use rrecover_base::error::Problems;
use rrecover_base::ini::{self, Section};
use rustix::fs::Mode;
use std::path::{Path, PathBuf};

/// The `ansible.cfg` in effect, and the one that is ignored because its directory is world-writable.
#[derive(Debug, Default, PartialEq)]
pub(super) struct Found {
    pub(super) file: Option<PathBuf>,
    pub(super) left_out: Option<PathBuf>,
}

/// `ANSIBLE_CONFIG`, `./ansible.cfg` unless everybody may write there, `~/.ansible.cfg`,
/// `/etc/ansible/ansible.cfg`: the first that exists.
pub(super) fn find(environment: &dyn Fn(&str) -> Option<String>, directory: &Path) -> Found {
    let named = environment("ANSIBLE_CONFIG").filter(|path| !path.is_empty()).map(|path| {
        let path = directory.join(path);
        if path.is_dir() { path.join("ansible.cfg") } else { path }
    });
    let here = directory.join("ansible.cfg");
    let open = rustix::fs::stat(directory)
        .is_ok_and(|stat| Mode::from_raw_mode(stat.st_mode).contains(Mode::WOTH));
    let home = environment("HOME").map(|home| Path::new(&home).join(".ansible.cfg"));
    let candidates = [
        named.clone(),
        (!open).then(|| here.clone()),
        home,
        Some(PathBuf::from("/etc/ansible/ansible.cfg")),
    ];
    let file = candidates.into_iter().flatten().find(|path| path.is_file());
    let skipped = open && here.is_file() && (named.is_none() || file != named);
    Found { file, left_out: skipped.then_some(here) }
}

/// The sections of a file, and its mistakes.
pub(super) fn parse(file: &str, text: &str) -> (Vec<Section>, Problems) {
    ini::parse(file, &text.lines().map(without_comment).collect::<Vec<_>>().join("\n"))
}

/// Strips the text from a `;` that follows a value and whitespace.
fn without_comment(line: &str) -> &str {
    let mut starts = line.match_indices(';').map(|(at, _)| &line[..at]);
    starts.find(|it| it.ends_with(char::is_whitespace) && !it.trim().is_empty()).unwrap_or(line)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::fs::PermissionsExt;

    fn values(text: &str) -> Vec<String> {
        let (sections, _) = parse("ansible.cfg", text);
        let entries = sections.iter().flat_map(|s| s.entries.iter().map(|e| (&s.name, e)));
        entries.map(|(section, e)| format!("{section}.{}={}", e.key, e.value)).collect()
    }

    #[test]
    fn settings_are_read_as_configparser_reads_them() {
        let text = "# c\n[defaults]\nForks = 3 ; many\ninventory: a,\n  b\n\n; x\nempty=\n[ssh_connection]\nssh_args = -o A=b;c\n";
        assert_eq!(
            values(text),
            [
                "defaults.forks=3",
                "defaults.inventory=a,\nb",
                "defaults.empty=",
                "ssh_connection.ssh_args=-o A=b;c"
            ]
        );
    }

    #[test]
    fn a_line_that_is_no_setting_is_named() {
        let (_, problems) = parse("ansible.cfg", "forks = 1\n[defaults]\nforks\n");
        let places: Vec<_> = problems.0.iter().filter_map(|p| p.location.clone()).collect();
        assert_eq!(places.iter().map(|at| at.line).collect::<Vec<_>>(), [1, 3]);
    }

    #[test]
    fn the_first_file_counts_and_a_directory_open_to_all_does_not() {
        let root = tempfile::tempdir().unwrap();
        let path = |name: &str| root.path().join(name);
        for directory in ["work", "home", "other"] {
            std::fs::create_dir(path(directory)).unwrap();
        }
        let home = path("home").display().to_string();
        let other = path("other").display().to_string();
        let found = |config: Option<&str>| {
            let environment = |name: &str| match name {
                "HOME" => Some(home.clone()),
                "ANSIBLE_CONFIG" => config.map(str::to_owned),
                _ => None,
            };
            find(&environment, &path("work"))
        };
        std::fs::write(path("home/.ansible.cfg"), "").unwrap();
        assert_eq!(found(None).file, Some(path("home/.ansible.cfg")));
        std::fs::write(path("work/ansible.cfg"), "").unwrap();
        assert_eq!(found(None), Found { file: Some(path("work/ansible.cfg")), left_out: None });
        std::fs::write(path("other/ansible.cfg"), "").unwrap();
        assert_eq!(found(Some(&other)).file, Some(path("other/ansible.cfg")));
        let open = std::fs::Permissions::from_mode(0o777);
        std::fs::set_permissions(path("work"), open).unwrap();
        assert_eq!(
            found(None),
            Found {
                file: Some(path("home/.ansible.cfg")),
                left_out: Some(path("work/ansible.cfg"))
            }
        );
        assert_eq!(found(Some(&other)).left_out, None);
    }
}
