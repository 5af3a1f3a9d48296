//! Checks the rules of `docs/architecture.md` that Cargo does not enforce.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

/// What each module of the playbook engine may import of the others.
const PLAYBOOK: &[(&str, &[&str])] = &[
    ("event", &[]),
    ("exec", &["event", "inventory", "journal", "modules", "plan", "playbook", "template"]),
    ("inventory", &["program", "vault"]),
    ("journal", &["event", "plan"]),
    ("modules", &["template"]),
    ("plan", &["inventory", "playbook", "template"]),
    ("playbook", &["modules", "template", "vault"]),
    ("program", &[]),
    ("template", &["vault"]),
    ("vault", &["program"]),
];

/// The modules of the playbook engine that import nothing, and that all others may import.
const SHARED: [&str; 4] = ["percent", "testing", "wildcard", "words"];

/// The sources of the crates that do no I/O.
const PURE: [&str; 3] = ["crates/state/src", "crates/diagnosis/src", "crates/decisions/src"];

/// The words that name each family of distributions, and the folders that are its home. Kubespray and kubeadm are the
/// default, which has no words of its own.
const FAMILIES: [(&[&str], &[&str]); 5] = [
    (&["k0s", "k0scontroller", "k0sctl"], &["k0s"]),
    (&["k3s", "rke2", "rancher"], &["k3s", "rke2"]),
    (&["microshift"], &["microshift"]),
    (
        &["ocp4", "okd", "okd3", "openshift", "openshift3", "openshift4", "osev3"],
        &["okd3", "openshift4"],
    ),
    (&["rke", "rke1"], &["rke1"]),
];

/// Where every distribution may be named: the registries of distributions, steps and variables, their detection, the
/// support matrix, and the lab.
const REGISTRIES: &[&str] = &[
    "crates/lab",
    "crates/state/src/detect.rs",
    "crates/state/src/distribution/mod.rs",
    "crates/state/src/distribution/registry.rs",
    "crates/probe/src/distributions/mod.rs",
    "crates/shell/src/registry.rs",
    "crates/state/src/distribution/support",
    "crates/recovery/src/catalog/variables.yml",
    "crates/steps/src/lib.rs",
    "crates/steps/src/modules.rs",
    "src/cli/lab",
];

#[test]
fn imports_of_the_playbook_engine_never_go_upward() {
    let (root, mut wrong) = ("crates/playbook/src", Vec::new());
    let allowed: BTreeMap<_, _> = PLAYBOOK.iter().copied().collect();
    for file in rust_files(Path::new(root)) {
        let module = module_of(root, &file);
        let may = allowed.get(module.as_str()).copied().unwrap_or_default();
        for (line, import) in imports(&file) {
            if import != module
                && !SHARED.contains(&import.as_str())
                && !may.contains(&import.as_str())
            {
                wrong.push(format!("{}:{line}: `{module}` uses `{import}`", file.display()));
            }
        }
    }
    assert!(wrong.is_empty(), "imports that go upward:\n{}", wrong.join("\n"));
}

/// Cargo keeps tokio, SSH and the readers of files out of these crates, but not the standard library.
#[test]
fn state_diagnosis_and_decisions_do_no_io() {
    let impure =
        regex::Regex::new(r"std::(env|fs|process|time)|text::read|tokio|getrandom|async fn")
            .unwrap();
    let mut wrong = product_lines();
    wrong.retain(|(file, _, line)| {
        PURE.iter().any(|it| file.starts_with(it)) && impure.is_match(line)
    });
    assert!(wrong.is_empty(), "these crates must be pure: {wrong:#?}");
}

/// Comments and tests may name a distribution, and so may the line that imports its plays.
#[test]
fn no_distribution_is_named_outside_its_folder() {
    let mut wrong = Vec::new();
    for (file, number, line) in product_lines() {
        let has = |name: &str| file.with_extension("").iter().any(|part| part == name);
        if REGISTRIES.iter().any(|place| file.starts_with(place))
            || line.starts_with("- import_playbook:")
        {
            continue;
        }
        let foreign = FAMILIES.iter().filter(|(_, homes)| !homes.iter().any(|home| has(home)));
        let names: Vec<&str> = foreign.flat_map(|(names, _)| *names).copied().collect();
        let line = line.to_lowercase();
        let mut words = line.split(|letter: char| !letter.is_ascii_alphanumeric());
        if let Some(name) = words.find(|word| names.contains(word)) {
            wrong.push(format!("{}:{number}: {name}", file.display()));
        }
    }
    assert!(wrong.is_empty(), "ask the distribution instead:\n{}", wrong.join("\n"));
}

/// `PATH="$PATH"` only passes the preamble's value on to an empty environment. `except` names paths in an archive.
#[test]
fn paths_and_ports_come_from_the_layout() {
    let assumed = regex::Regex::new(
        r"/etc/kubernetes|/usr/local/bin|/var/lib/(etcd|kubelet)|\b(6443|2379)\b|\bPATH=",
    )
    .unwrap();
    let places = [
        "crates/lab",
        "crates/state/src/distribution",
        "crates/probe/src/distributions",
        "crates/shell/src/preamble.sh",
        "crates/recovery/src/catalog/variables.yml",
        "crates/steps/src/rke1",
    ]
    .map(PathBuf::from);
    let homes = FAMILIES.iter().flat_map(|(_, homes)| *homes);
    let homes = homes.flat_map(|home| {
        ["playbooks/parts", "crates/shell/src"].map(|it| Path::new(it).join(home))
    });
    let allowed: Vec<PathBuf> = homes.chain(places).collect();
    let mut wrong = product_lines();
    let exempt = regex::Regex::new(r#"PATH="\$PATH"|^except: .{5}'/var/lib/kubelet'"#).unwrap();
    wrong.retain(|(_, _, line)| assumed.is_match(&exempt.replace_all(line, "")));
    assert!(wrong.iter().any(|(file, ..)| file.ends_with("kubespray/defaults.rs")));
    wrong.retain(|(file, ..)| !allowed.iter().any(|place| file.starts_with(place)));
    assert!(wrong.is_empty(), "take these from the host's layout: {wrong:#?}");
}

/// The lines of code and playbooks, without the playbook engine, SSH, tests and comments, each with its file and number.
fn product_lines() -> Vec<(PathBuf, usize, String)> {
    let mut all = Vec::new();
    for file in ["crates", "src", "playbooks"].into_iter().flat_map(|top| files(Path::new(top))) {
        let is_test = |part: &str| {
            ["tests", "testing", "snapshots"].iter().any(|end| part.ends_with(end))
                || part == "recorded"
        };
        if file.starts_with("crates/playbook")
            || file.starts_with("crates/ssh")
            || file.with_extension("").iter().any(|part| is_test(&part.to_string_lossy()))
        {
            continue;
        }
        let text = std::fs::read_to_string(&file).unwrap_or_default();
        let lines =
            (1..).zip(text.lines().take_while(|line| *line != "mod tests {").map(str::trim));
        let code = lines.filter(|(_, line)| !line.starts_with("//") && !line.starts_with("# "));
        all.extend(code.map(|(number, line)| (file.clone(), number, line.to_owned())));
    }
    all
}

#[test]
fn imports_form_no_cycle() {
    for directory in PURE.into_iter().chain(["crates/decisions/src/decide", "crates/steps/src"]) {
        let mut imports = imports_among(Path::new(directory));
        assert!(imports.iter().any(|(from, _)| from != "mod"), "{directory}: no import was found");
        // An import is part of a cycle only if its target imports something and its source is imported.
        loop {
            let before = imports.clone();
            imports.retain(|(from, to)| {
                before.iter().any(|other| other.0 == *to)
                    && before.iter().any(|other| other.1 == *from)
            });
            if imports == before {
                break;
            }
        }
        assert!(imports.is_empty(), "{directory}: these imports form a cycle: {imports:?}");
    }
}

#[test]
fn no_two_modules_of_a_directory_import_each_other() {
    let files = PURE.into_iter().flat_map(|source| rust_files(Path::new(source)));
    let roots = files.filter(|file| file.ends_with("mod.rs") && !file.ends_with("tests/mod.rs"));
    let mut wrong = Vec::new();
    for directory in roots.map(|root| root.parent().unwrap().to_owned()) {
        let imports = imports_among(&directory);
        let mutual =
            imports.iter().filter(|(a, b)| a < b && imports.contains(&(b.clone(), a.clone())));
        wrong.extend(mutual.map(|(a, b)| format!("{}: {a} and {b}", directory.display())));
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

/// What a refusal names is explained in `docs/reference/rules.md`.
#[test]
fn every_rule_is_in_the_reference() {
    let reference = std::fs::read_to_string("docs/reference/rules.md").unwrap();
    let is_rule = |text: &&str| {
        let number = text.strip_prefix("I-").or_else(|| text.strip_prefix('P')).unwrap_or_default();
        number.len() == 2 && number.bytes().all(|byte| byte.is_ascii_digit())
    };
    let mut known = 0;
    for file in rust_files(Path::new("crates/decisions/src/decide")) {
        let text = std::fs::read_to_string(&file).unwrap();
        for rule in text.split('"').filter(is_rule) {
            known += 1;
            let row = format!("\n| {rule} |");
            assert!(reference.contains(&row), "{}: {rule} has no row", file.display());
        }
    }
    assert!(known > 50, "only {known} rules are named");
}

/// `sync` alone never ends on a host with a network mount whose server is gone. It may only stand behind `||`.
#[test]
fn no_script_waits_for_every_file_system() {
    let mut wrong = Vec::new();
    for file in ["src", "crates", "playbooks"].into_iter().flat_map(|top| files(Path::new(top))) {
        let text = std::fs::read_to_string(&file).unwrap_or_default();
        for (number, line) in text.lines().enumerate() {
            let mut commands = line.split("\\n").flat_map(|part| part.split([';', '&']));
            if commands.any(|command| command.trim() == "sync") {
                wrong.push(format!("{}:{}", file.display(), number + 1));
            }
        }
    }
    assert!(wrong.is_empty(), "use `sync_disks PATH`:\n{}", wrong.join("\n"));
}

fn rust_files(dir: &Path) -> Vec<PathBuf> {
    let mut files = files(dir);
    files.retain(|path| path.extension().is_some_and(|extension| extension == "rs"));
    files
}

fn files(dir: &Path) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for entry in std::fs::read_dir(dir).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            found.extend(files(&path));
        } else {
            found.push(path);
        }
    }
    found.sort();
    found
}

/// The module directly below `root` that a file belongs to.
fn module_of(root: &str, file: &Path) -> String {
    let first = file.strip_prefix(root).unwrap().components().next().unwrap();
    first.as_os_str().to_string_lossy().trim_end_matches(".rs").to_owned()
}

/// Every `crate::NAME` outside of comments, with its line.
fn imports(file: &Path) -> Vec<(usize, String)> {
    let text = std::fs::read_to_string(file).unwrap();
    let mut found = Vec::new();
    for (number, line) in text.lines().enumerate() {
        let code = line.split("//").next().unwrap_or_default();
        for part in code.split("crate::").skip(1) {
            let name: String =
                part.chars().take_while(|c| c.is_alphanumeric() || *c == '_').collect();
            if !name.is_empty() {
                found.push((number + 1, name));
            }
        }
    }
    found
}

/// Who imports whom among the modules in `directory`, tests aside. Its root file is `mod`, and counts as importing all.
fn imports_among(directory: &Path) -> BTreeSet<(String, String)> {
    let path = regex::Regex::new(r"\b(crate::|(?:super::)+)((?:\w+::)*)(\{[^;]*\}|\w+)").unwrap();
    let item =
        regex::Regex::new(r"(?m)^(?:pub\S* )?(?:fn|struct|enum|type|const|static) (\w+)").unwrap();
    let source = directory.ancestors().find(|it| it.ends_with("src")).unwrap();
    let root = if directory == source { "lib.rs" } else { "mod.rs" };
    let root = std::fs::read_to_string(directory.join(root)).unwrap();
    let in_root: Vec<&str> =
        item.captures_iter(&root).map(|found| found.extract::<1>().1[0]).collect();
    let mut imports = BTreeSet::new();
    for file in rust_files(directory) {
        let from = module_of(directory.to_str().unwrap(), &file);
        let is_test = file.iter().any(|part| part.to_string_lossy().starts_with("test"));
        if from == "mod" || from == "lib" || is_test {
            continue;
        }
        imports.insert(("mod".to_owned(), from.clone()));
        let module = if file.ends_with("mod.rs") {
            file.parent().unwrap().into()
        } else {
            file.with_extension("")
        };
        let text = std::fs::read_to_string(&file).unwrap();
        let lines = text.lines().take_while(|line| *line != "mod tests {");
        let code: String = lines.flat_map(|line| [line.split("//").next().unwrap(), " "]).collect();
        for (_, [start, middle, last]) in path.captures_iter(&code).map(|found| found.extract()) {
            let up = module.ancestors().nth(start.matches("super").count()).unwrap();
            let base = if start == "crate::" { source } else { up };
            for name in
                last.split(['{', ',', '}']).filter_map(|name| name.split_whitespace().next())
            {
                let target = base.join(format!("{middle}{name}").replace("::", "/"));
                let Some(to) =
                    target.strip_prefix(directory).ok().and_then(|rest| rest.iter().next())
                else {
                    continue;
                };
                let to = to.to_str().unwrap();
                let is_module =
                    directory.join(to).is_dir() || directory.join(to).with_extension("rs").exists();
                if is_module && to != from {
                    imports.insert((from.clone(), to.to_owned()));
                } else if in_root.contains(&to) {
                    imports.insert((from.clone(), "mod".to_owned()));
                }
            }
        }
    }
    imports
}
