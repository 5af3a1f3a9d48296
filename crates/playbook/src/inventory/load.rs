//! Loads an [`Inventory`] from the sources on the command line.

use super::adjacent::{Adjacent, Owner, Place};
use super::files::{self, Files};
use super::tree::{ALL, Tree, UNGROUPED};
use super::{
    Ignored, Sources, Variable, Variables, address, extra, ini, magic, pattern, precedence, script,
    yaml_file,
};
use crate::vault::Vault;
use indexmap::IndexMap;
use rrecover_base::error::{Location, Problem, Problems, did_you_mean, near_matches};
use std::collections::{BTreeMap, HashSet};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

/// Hosts, groups and variables, read and free of mistakes.
#[derive(Debug, Clone)]
pub struct Inventory {
    pub(super) tree: Tree,
    pub(super) adjacent: Adjacent,
    pub(super) extra: Variables,
    pub(super) vault: Vault,
    /// The inventory's own files, in the order of reading.
    pub(super) files: Vec<InventoryFile>,
    read: Vec<PathBuf>,
    /// Files in directories that were left out for the end of their names, with that end.
    skipped: Vec<(PathBuf, String)>,
    /// Directories inside the given ones that have variables of their own.
    deeper: Vec<PathBuf>,
}

/// A file that is an inventory, not one of variables.
#[derive(Debug, Clone)]
pub(super) struct InventoryFile {
    pub(super) path: PathBuf,
    pub(super) kind: FileKind,
    /// Its text; nothing of a script.
    pub(super) text: String,
    /// Whether it was encrypted.
    pub(super) sealed: bool,
}

/// As what a file was read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum FileKind {
    Ini,
    Yaml,
    /// A program that was run.
    Script,
    /// What such a program printed.
    Listing,
}

impl Inventory {
    /// Reads everything that `sources` names. All mistakes are reported at once.
    pub fn load(sources: &Sources) -> Result<Self, Problems> {
        Self::load_with(sources, BTreeMap::new())
    }

    /// The same with these texts in place of what stands in the files, which need not be there.
    pub fn load_with(
        sources: &Sources,
        texts: BTreeMap<PathBuf, String>,
    ) -> Result<Self, Problems> {
        let (inventory, mut problems) = Self::read(sources, texts);
        match inventory.without_its_variables().filter(|_| !problems.0.is_empty()) {
            // What lies beside the inventories in there does not matter, but a mistake in one of them does.
            Some(problem) => {
                problems.0.retain(|one| {
                    let file = one.location.as_ref().map(|at| Path::new(&at.file));
                    file.is_some_and(|file| inventory.deeper.iter().any(|it| file.starts_with(it)))
                });
                problems.0.insert(0, problem);
                Err(problems)
            }
            None => problems.or(inventory),
        }
    }

    /// What can be read, and every mistake: for who only looks.
    pub fn load_what_can_be_read(sources: &Sources) -> (Self, Problems) {
        Self::read(sources, BTreeMap::new())
    }

    fn read(sources: &Sources, texts: BTreeMap<PathBuf, String>) -> (Self, Problems) {
        let mut loader = Loader { ignored: sources.ignored.clone(), ..Loader::default() };
        loader.files.vault = sources.vault.clone();
        loader.files.replaced = texts;
        for source in &sources.inventory {
            loader.source(source);
        }
        loader.tree.settle();
        let Loader { tree, mut files, inventory_files, skipped, mut deeper, .. } = loader;
        deeper.retain(|path| sources.inventory.iter().all(|source| Path::new(source) != path));
        let adjacent = Adjacent::load(sources, &tree, &mut files);
        let extra = extra::load(&sources.extra_vars, &mut files);
        let Files { read, sealed, vault, problems, .. } = files;
        let files = inventory_files;
        let inventory = Self { tree, adjacent, extra, vault, files, read, skipped, deeper };
        inventory.hide(&sealed);
        (inventory, problems)
    }

    /// What came out of encrypted files is as secret as an encrypted value.
    fn hide(&self, sealed: &[PathBuf]) {
        let files: HashSet<String> = sealed.iter().map(|path| path.display().to_string()).collect();
        if files.is_empty() {
            return;
        }
        for variable in self.written().chain([&self.extra]).flat_map(IndexMap::values) {
            if variable.location.as_ref().is_some_and(|at| files.contains(&at.file)) {
                self.vault.hide(&variable.value);
            }
        }
    }

    /// Why `group_vars` and `host_vars` files of a host cannot be read: mistakes, or no password that
    /// opens them. [`Self::variables`] is without what stands there, so whoever needs that asks here.
    pub fn unread(&self, host: &str) -> Problems {
        if self.places().all(|place| place.unread.is_empty()) {
            return Problems::default();
        }
        let groups = self.tree.groups_of(host).into_iter().filter(|group| *group != ALL);
        let owners: Vec<Owner> = std::iter::once(ALL)
            .chain(groups)
            .map(|group| Owner::Group(group.to_owned()))
            .chain([Owner::Host(host.to_owned())])
            .collect();
        let of = |owner| self.places().filter_map(move |place| place.unread.get(owner));
        let unread = owners.iter().flat_map(of);
        let mut problems = Problems::default();
        for problem in unread.flat_map(|problems| &problems.0) {
            problems.add(problem);
        }
        problems
    }

    /// The directories with `group_vars` and `host_vars`, in the order of their sources.
    pub(super) fn places(&self) -> impl Iterator<Item = &Place> {
        self.adjacent.inventory.iter().chain(self.adjacent.playbook.values())
    }

    /// The same of several hosts, each mistake once.
    pub fn unread_of<'a>(&self, hosts: impl IntoIterator<Item = &'a str>) -> Problems {
        let mut problems = Problems::default();
        for problem in hosts.into_iter().flat_map(|host| self.unread(host).0) {
            problems.add(&problem);
        }
        problems
    }

    /// Why an inventory without a host may be empty: files that were left out for their names.
    pub fn skipped(&self) -> Vec<String> {
        if !self.tree.hosts.is_empty() {
            return Vec::new();
        }
        let skipped = self.skipped.iter().map(|(path, end)| {
            let path = path.display();
            format!(
                "`{path}` was skipped: in a directory, files whose names end in `{end}` are not read as \
                 inventories; rename the file, or pass it with `-i {path}`"
            )
        });
        skipped.collect()
    }

    /// Variables that nobody reads, as in Ansible: they stand beside an inventory that another one holds.
    pub fn variables_not_read(&self) -> Vec<String> {
        let paths = |mark: &str, between: &str| {
            let paths: Vec<String> =
                self.deeper.iter().map(|path| format!("`{mark}{}`", path.display())).collect();
            paths.join(between)
        };
        let sentence = || {
            let (inside, options) = (paths("", " and "), paths("-i ", " or "));
            format!(
                "`-i` names a directory above {inside}, whose variables are not read; to read them: {options}"
            )
        };
        (!self.deeper.is_empty()).then(sentence).into_iter().collect()
    }

    /// What a recovery is told of an inventory that has its variables in an inventory inside it, and none itself:
    /// without them it would reach the wrong hosts, or none.
    pub fn without_its_variables(&self) -> Option<Problem> {
        let own = self.adjacent.inventory.iter().any(Place::has_variables);
        let inside: Vec<String> =
            self.deeper.iter().map(|path| format!("`-i {}`", path.display())).collect();
        let problem = Problem::new(
            "`-i` names a directory above the inventory, so the inventory's variables are not read",
        );
        (!own && !inside.is_empty())
            .then(|| problem.hint(format!("did you mean {}?", inside.join(" or "))))
    }

    /// What opens the encrypted values among the variables.
    pub fn vault(&self) -> &Vault {
        &self.vault
    }

    /// All hosts in Ansible's order: by group, not by line.
    pub fn hosts(&self) -> impl Iterator<Item = &str> {
        let order = self.tree.hosts_of(ALL);
        order
            .into_iter()
            .filter_map(|name| self.tree.hosts.get_key_value(&name))
            .map(|(name, _)| name.as_str())
    }

    /// Whether the inventory names this host.
    pub fn contains(&self, host: &str) -> bool {
        self.tree.hosts.contains_key(host)
    }

    /// All groups with their hosts, those of child groups included: the magic variable `groups`.
    pub fn groups(&self) -> IndexMap<String, Vec<String>> {
        self.tree.groups.keys().map(|name| (name.clone(), self.tree.hosts_of(name))).collect()
    }

    /// The hosts of a group; none when there is no such group.
    pub fn group_hosts(&self, group: &str) -> Vec<String> {
        self.tree.hosts_of(group).into_iter().filter(|host| self.contains(host)).collect()
    }

    /// The groups of a host, sorted, without `all`: the magic variable `group_names`.
    pub fn groups_of(&self, host: &str) -> Vec<String> {
        magic::group_names(&self.tree, host)
    }

    /// The host's variables by Ansible's precedence, extra variables included, templates not
    /// rendered. A host that is not in the inventory has what the group `all` has, as in Ansible.
    pub fn variables(&self, host: &str) -> IndexMap<String, Variable> {
        self.variables_beside(host, None)
    }

    /// The same as plays in this directory see them, each those beside its own file; else as the first
    /// playbook does.
    pub fn variables_beside(
        &self,
        host: &str,
        directory: Option<&Path>,
    ) -> IndexMap<String, Variable> {
        precedence::variables(self, host, self.adjacent.beside(directory))
    }

    /// The variables of `-e`, which win over all others.
    pub fn extra_vars(&self) -> &IndexMap<String, Variable> {
        &self.extra
    }

    /// The same inventory with these extra variables, too.
    #[must_use]
    pub fn with_extra_vars(mut self, variables: Variables) -> Self {
        self.extra.extend(variables);
        self
    }

    /// The hosts that a pattern means, in Ansible's order. A name in it that is neither a host nor a
    /// group is an error: for `--limit`, where a typing mistake must not pass.
    pub fn select(&self, pattern: &str) -> Result<Vec<String>, Problem> {
        pattern::select(&self.tree, pattern, pattern::Unknown::Refuse)
    }

    /// As [`Inventory::select`], but a name that nothing has matches nothing: for `hosts:` of a play,
    /// which may name a group that this cluster does not have.
    pub fn matching(&self, pattern: &str) -> Result<Vec<String>, Problem> {
        pattern::select(&self.tree, pattern, pattern::Unknown::MatchNothing)
    }

    /// The files that were read, in the order of reading.
    pub fn sources(&self) -> &[PathBuf] {
        &self.read
    }
}

#[derive(Default)]
struct Loader {
    tree: Tree,
    files: Files,
    ignored: Ignored,
    inventory_files: Vec<InventoryFile>,
    skipped: Vec<(PathBuf, String)>,
    deeper: Vec<PathBuf>,
}

impl Loader {
    fn source(&mut self, source: &str) {
        let path = Path::new(source);
        if source.is_empty() {
            self.files.problems.push(Problem::new("`-i` is empty"));
        } else if source.contains(',') && !path.exists() {
            self.host_list(source);
        } else if self.files.replaced.contains_key(path) || path.exists() {
            self.path(path, 0);
        } else {
            self.files.problems.push(missing(source));
        }
    }

    fn host_list(&mut self, source: &str) {
        for name in source.split(',').map(str::trim).filter(|name| !name.is_empty()) {
            let parsed = address::parse(name).filter(|(host, _)| !host.contains('['));
            let (host, port) = parsed.unwrap_or_else(|| (name.to_owned(), None));
            if !self.tree.hosts.contains_key(&host) {
                self.tree.add_host(&host, UNGROUPED, port, source);
            }
        }
    }

    fn path(&mut self, path: &Path, depth: usize) {
        if !path.is_dir() {
            return self.file(path, depth);
        }
        let has_variables = ["group_vars", "host_vars"].iter().any(|name| path.join(name).is_dir());
        if depth > 0 && has_variables {
            self.deeper.push(path.to_owned());
        }
        for (name, entry) in self.files.directory(path, depth) {
            if !self.ignored.contains(&name) {
                self.path(&entry, depth + 1);
            } else if let Some(end) = self.ignored.end_of(&name).filter(|_| entry.is_file()) {
                let end = end.to_owned();
                self.skipped.push((entry, end));
            }
        }
    }

    fn file(&mut self, path: &Path, depth: usize) {
        let name = path.display().to_string();
        let extension = path.extension().and_then(|extension| extension.to_str());
        if extension == Some("toml") {
            let at = Location::new(name, 1, 1);
            self.files.problems.push(
                Problem::at(at, "TOML inventories are not supported").hint("use YAML or INI"),
            );
            return;
        }
        let source =
            std::path::absolute(path).unwrap_or_else(|_| path.to_owned()).display().to_string();
        if is_executable(path) {
            match script::run(path, &source, &mut self.tree) {
                Ok(true) => {
                    self.files.read.push(path.to_owned());
                    return self.note(path, FileKind::Script, String::new());
                }
                Ok(false) => {}
                Err(problems) => return self.files.problems.0.extend(problems.0),
            }
        }
        let Some(text) = self.files.text(path) else { return };
        if let Some(kind) = other_kind(&text) {
            // Beside the hosts it is what somebody keeps there, as Kubespray keeps the cluster's kubeconfig.
            if depth == 0 {
                let problem =
                    Problem::at(Location::new(name, 1, 1), format!("this file is {kind}"));
                self.files.problems.push(problem.hint("`-i` takes an inventory"));
            }
            return;
        }
        let result = read(&name, &source, &text, extension, &mut self.tree);
        if let Some(kind) = self.files.problems.take(result) {
            self.note(path, kind, text);
        }
    }

    fn note(&mut self, path: &Path, kind: FileKind, text: String) {
        let sealed = self.files.sealed.iter().any(|sealed| sealed == path);
        self.inventory_files.push(InventoryFile { path: path.to_owned(), kind, text, sealed });
    }
}

/// What a file is that is certainly no inventory. Its lines would pass for hosts, and be shown.
fn other_kind(text: &str) -> Option<&'static str> {
    let object = ["apiVersion:", "kind:"];
    let of_kubernetes = object.iter().all(|key| text.lines().any(|line| line.starts_with(key)));
    let of_k0sctl = |line: &str| line.starts_with("apiVersion:") && line.contains("k0sctl.");
    match text {
        _ if text.lines().any(of_k0sctl) => None,
        _ if text.starts_with("-----BEGIN ") => Some("a key or a certificate"),
        _ if of_kubernetes => Some("a Kubernetes object"),
        _ if text.starts_with('{') && text.contains("\"desiredState\"") => {
            Some("an RKE state file")
        }
        _ => None,
    }
}

/// What to say of a source that is not there: a mistyped path, or one host without its comma.
fn missing(source: &str) -> Problem {
    let problem = Problem::new(format!("the inventory `{source}` does not exist"));
    let path = Path::new(source);
    let directory = path.parent().unwrap_or(Path::new(""));
    let here = if directory.as_os_str().is_empty() { Path::new(".") } else { directory };
    if !here.is_dir() {
        return problem.hint(format!("there is no directory `{}`", directory.display()));
    }
    let entries = std::fs::read_dir(here).into_iter().flatten().flatten();
    let names: Vec<String> =
        entries.map(|entry| entry.file_name().to_string_lossy().into_owned()).collect();
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let near = near_matches(&name, names.iter().map(String::as_str));
    let near: Vec<String> =
        near.iter().map(|name| directory.join(name).display().to_string()).collect();
    match did_you_mean(&near) {
        Some(hint) => problem.hint(hint),
        None if source.contains('/') => {
            problem.hint(format!("`ls {}` lists the existing files", directory.display()))
        }
        None => problem.hint(format!(
            "check the path; if `{source}` is a host, put a comma after it: `-i {source},`"
        )),
    }
}

/// The extensions of YAML files.
const YAML: [&str; 3] = ["yml", "yaml", "json"];

/// Reads a file as YAML where it can be YAML, else as INI: the order in which Ansible tries.
pub(super) fn read(
    name: &str,
    source: &str,
    text: &str,
    extension: Option<&str>,
    tree: &mut Tree,
) -> Result<FileKind, Problems> {
    let as_ini = |tree: &mut Tree| ini::read(name, source, text, tree).map(|()| FileKind::Ini);
    if let Some(groups) = script::printed(text) {
        return script::read_file(name, source, groups, tree).map(|()| FileKind::Listing);
    }
    let certainly_yaml = extension.is_some_and(|it| YAML.contains(&it)) || looks_like_yaml(text);
    // Ansible reads `hosts.YML` as INI, so such a file may be either.
    if !certainly_yaml && extension.is_some_and(|it| !YAML.contains(&&*it.to_lowercase())) {
        return as_ini(tree);
    }
    match files::document(name, text) {
        Ok(None) => Ok(FileKind::Yaml),
        Ok(Some(node)) if certainly_yaml || node.mapping("").is_ok() => {
            yaml_file::read(source, &node, tree).map(|()| FileKind::Yaml)
        }
        Err(problem) if certainly_yaml => Err(problem.into()),
        _ => as_ini(tree),
    }
}

/// Whether the first line that says something can only be YAML's.
fn looks_like_yaml(text: &str) -> bool {
    let mut lines =
        text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#'));
    // An IPv6 address may end with a colon too.
    let has_key =
        |line: &str| line.split_once(": ").is_some_and(|(key, _)| !key.contains([':', ' ', '=']));
    lines.next().is_some_and(|line| line == "---" || line.ends_with(':') || has_key(line))
}

/// Whether Ansible would run this file.
fn is_executable(path: &Path) -> bool {
    let mode = std::fs::metadata(path).map_or(0, |metadata| metadata.permissions().mode());
    mode & 0o111 != 0
}
