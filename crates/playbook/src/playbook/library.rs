//! Finds playbooks, either built in or in files.

use include_dir::Dir;
use rrecover_base::error::{Problem, did_you_mean, near_matches};
use std::io;
use std::path::{Path, PathBuf};

/// How built-in files are named in messages.
const BUILT_IN_PREFIX: &str = "<built-in>/";

/// Playbooks that are built into the program, and the files that they import.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Library(pub &'static Dir<'static>);

impl Library {
    /// The names of its playbooks, sorted.
    pub fn names(self) -> Vec<String> {
        let files = self.0.files().map(include_dir::File::path);
        let playbooks = files.filter(|path| path.extension().is_some_and(|end| end == "yml"));
        let mut names: Vec<String> =
            playbooks.filter_map(|path| Some(path.file_stem()?.to_str()?.to_owned())).collect();
        names.sort_unstable();
        names
    }

    /// The text of a playbook; the name may carry `.yml` and underscores.
    pub fn text(self, name: &str) -> Option<&'static str> {
        self.0.get_file(format!("{}.yml", plain_name(name)))?.contents_utf8()
    }

    /// The texts of all files, those that playbooks import included.
    pub fn texts(self) -> Vec<&'static str> {
        let below = self.0.dirs().flat_map(Dir::files);
        self.0.files().chain(below).filter_map(include_dir::File::contents_utf8).collect()
    }

    /// The first sentence of a playbook's first comment: what it does.
    pub fn title(self, name: &str) -> Option<String> {
        let lines = self.text(name)?.lines();
        let text = lines.map_while(|line| line.strip_prefix("# ")).collect::<Vec<_>>().join(" ");
        let end = text.find(". ").map_or(text.len(), |end| end + 1);
        text.get(..end).map(str::to_owned)
    }

    /// Writes every file below `directory`, which must not hold any of them yet.
    pub fn export(self, directory: &Path) -> io::Result<Vec<PathBuf>> {
        let mut written = Vec::new();
        export_dir(self.0, directory, &mut written)?;
        Ok(written)
    }
}

fn export_dir(from: &Dir<'_>, to: &Path, written: &mut Vec<PathBuf>) -> io::Result<()> {
    for file in from.files() {
        let path = to.join(file.path());
        if let Some(parent) = path.parent() {
            std::fs::create_dir_all(parent)?;
        }
        let mut target = std::fs::OpenOptions::new().write(true).create_new(true).open(&path)?;
        io::Write::write_all(&mut target, file.contents())?;
        written.push(path);
    }
    from.dirs().try_for_each(|dir| export_dir(dir, to, written))
}

fn plain_name(name: &str) -> String {
    name.strip_suffix(".yml")
        .or_else(|| name.strip_suffix(".yaml"))
        .unwrap_or(name)
        .replace('_', "-")
}

/// A file that was or will be read.
#[derive(Debug, Clone, PartialEq)]
pub(super) enum Source {
    /// A path inside a library.
    BuiltIn(Library, PathBuf),
    /// A path on disk.
    Disk(PathBuf),
}

impl Source {
    /// What the operator named: a built-in playbook, or else a file.
    pub(super) fn find(name: &str, library: Option<Library>) -> Result<Self, Problem> {
        let path = Path::new(name);
        if path.is_file() {
            return Ok(Self::Disk(path.to_owned()));
        }
        let Some(library) = library else {
            return Err(Problem::new(format!("there is no playbook `{name}`")));
        };
        if !name.contains('/') && library.text(name).is_some() {
            return Ok(Self::BuiltIn(library, PathBuf::from(format!("{}.yml", plain_name(name)))));
        }
        let names = library.names();
        let problem = Problem::new(format!("there is no built-in playbook or file `{name}`"));
        let near = near_matches(&plain_name(name), names.iter().map(String::as_str));
        Err(match did_you_mean(&near) {
            Some(hint) => problem.hint(hint),
            None => problem.hint(format!("built-in playbooks: {}", names.join(", "))),
        })
    }

    /// The file that `name` means inside this one.
    pub(super) fn beside(&self, name: &str) -> Self {
        let join = |path: &Path| path.parent().unwrap_or_else(|| Path::new("")).join(name);
        match self {
            Self::BuiltIn(library, path) => Self::BuiltIn(*library, normal(&join(path))),
            Self::Disk(path) => Self::Disk(join(path)),
        }
    }

    /// Whether there is such a file.
    pub(super) fn exists(&self) -> bool {
        match self {
            Self::BuiltIn(library, path) => library.0.get_file(path).is_some(),
            Self::Disk(path) => path.is_file(),
        }
    }

    /// The file as messages name it.
    pub(super) fn shown(&self) -> String {
        match self {
            Self::BuiltIn(_, path) => format!("{BUILT_IN_PREFIX}{}", path.display()),
            Self::Disk(path) => path.display().to_string(),
        }
    }

    /// The directory that relative paths start from; none in the binary.
    pub(super) fn directory(&self) -> Option<PathBuf> {
        match self {
            Self::BuiltIn(..) => None,
            Self::Disk(path) => {
                let parent = path.parent().filter(|parent| !parent.as_os_str().is_empty());
                Some(parent.unwrap_or_else(|| Path::new(".")).to_owned())
            }
        }
    }

    /// The file's text.
    pub(super) fn read(&self) -> io::Result<String> {
        match self {
            Self::BuiltIn(library, path) => library
                .0
                .get_file(path)
                .and_then(|file| file.contents_utf8())
                .map(str::to_owned)
                .ok_or_else(|| io::Error::from(io::ErrorKind::NotFound)),
            Self::Disk(path) => rrecover_base::text::read(path),
        }
    }
}

/// `a/../b` as `b`: the embedded directory knows no `..`.
fn normal(path: &Path) -> PathBuf {
    let mut plain = PathBuf::new();
    for part in path.components() {
        match part {
            std::path::Component::ParentDir => drop(plain.pop()),
            std::path::Component::Normal(part) => plain.push(part),
            _ => {}
        }
    }
    plain
}
