//! Checks that each script of a recovery declares the variables that it shares with Rust and with the scripts that it is
//! concatenated with: `: inputs "${name-}"` and `: outputs "${name-}"`. These lines do nothing on a host. They let
//! shellcheck report any other name as unassigned or unused.

use regex::Regex;
use std::collections::BTreeSet;
use std::io::Write as _;
use std::path::Path;
use std::process::{Command, Stdio};

type Names = BTreeSet<String>;

/// The path and the text of each file with that extension, except tests, the playbook engine and SSH.
fn sources(directory: &Path, extension: &str) -> Vec<(String, String)> {
    let mut found = Vec::new();
    for entry in std::fs::read_dir(directory).unwrap() {
        let path = entry.unwrap().path();
        if path.file_stem().is_some_and(|stem| stem == "tests")
            || path.starts_with("crates/playbook")
            || path.starts_with("crates/ssh")
        {
            continue;
        }
        if path.is_dir() {
            found.extend(sources(&path, extension));
        } else if path.extension().is_some_and(|found| found == extension) {
            found.push((path.display().to_string(), std::fs::read_to_string(&path).unwrap()));
        }
    }
    found
}

fn scripts() -> Vec<(String, String)> {
    let scripts = sources(Path::new("crates"), "sh");
    assert!(!scripts.is_empty());
    scripts
}

/// The words in the groups of all matches.
fn names(pattern: &str, text: &str) -> Names {
    let pattern = Regex::new(pattern).unwrap();
    let groups = pattern
        .captures_iter(text)
        .flat_map(|found| found.iter().skip(1).flatten().collect::<Vec<_>>());
    let words =
        groups.flat_map(|group| group.as_str().split(|c: char| !c.is_alphanumeric() && c != '_'));
    words.filter(|word| !word.is_empty()).map(str::to_owned).collect()
}

/// The names after `: inputs` or `: outputs`.
fn declared(kind: &str, script: &str) -> Names {
    names(&format!("(?m)^: {kind} (.*)"), script)
}

/// A script without comments and declarations.
fn code(script: &str) -> String {
    let is_code = |line: &&str| {
        !["#", ": inputs ", ": outputs "].iter().any(|start| line.trim_start().starts_with(start))
    };
    script.lines().filter(is_code).collect::<Vec<_>>().join("\n")
}

fn read(code: &str) -> Names {
    names(r"\$\{?#?([A-Za-z_]\w*)|\$\(\((.*)\)\)", code)
}

fn assigned(code: &str) -> Names {
    names(r"(\w+)=|\bfor (\w+)|\bread ([-\w ]+)", code)
}

fn assert_none(problems: &[String]) {
    assert!(problems.is_empty(), "see \"Rules\" in CONTRIBUTING.md:\n{}", problems.join("\n"));
}

#[test]
fn no_script_disables_the_checks_of_names() {
    // A directive before the first command applies to the whole file.
    let disabled = Regex::new(r"disable=\S*(2154|all)|\A(#.*\n|\n)*#.*disable=\S*2034").unwrap();
    let scripts = scripts().into_iter().filter(|(_, script)| disabled.is_match(script));
    assert_none(
        &scripts.map(|(path, _)| format!("{path} disables SC2154 or SC2034")).collect::<Vec<_>>(),
    );
}

#[test]
fn shellcheck_reports_a_misspelt_input() {
    let mut shellcheck = Command::new("shellcheck");
    let shellcheck = shellcheck.args(["--shell=sh", "--format=gcc", "-"]);
    let mut child = shellcheck.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    let script = ": inputs \"${data_dir-} ${unit-}\"\necho \"$unit $data_dri\"\n";
    child.stdin.take().unwrap().write_all(script.as_bytes()).unwrap();
    let report = String::from_utf8(child.wait_with_output().unwrap().stdout).unwrap();
    assert_eq!(
        names(r"(\w+) is referenced but not assigned", &report),
        ["data_dri".to_owned()].into()
    );
}

/// shellcheck does not report a name that has a default, or that is tested with `-n` or `-z`.
#[test]
fn an_optional_input_is_declared_too() {
    let mut problems = Vec::new();
    for (path, script) in scripts() {
        let code = code(&script);
        let optional = names(r#"\$\{([a-z]\w*):?[-+?]|-[nz] "\$\{?([a-z]\w*)"#, &code);
        let known = &assigned(&code) | &declared("inputs", &script);
        problems.extend(
            optional.difference(&known).map(|name| format!("{path} does not declare `{name}`")),
        );
    }
    assert_none(&problems);
}

/// It does not know which parts Rust concatenates: any Rust file or other script counts.
#[test]
fn each_input_is_supplied_and_each_declared_name_is_read() {
    let rust: Vec<_> =
        sources(Path::new("crates"), "rs").into_iter().map(|(_, text)| text).collect();
    let rust = rust.join("\n");
    let (set_by_rust, read_by_rust) =
        (names(r#"\(\s*"(\w+)",|(?:\\n|\b)(\w+)=|(\w+): Located,"#, &rust), read(&rust));
    let scripts = scripts();
    let codes: Vec<_> = scripts.iter().map(|(_, script)| code(script)).collect();
    let uses: Vec<_> = codes.iter().map(|code| (assigned(code), read(code))).collect();
    let mut problems = Vec::new();
    for (index, (path, script)) in scripts.iter().enumerate() {
        let others =
            || uses.iter().enumerate().filter(|(other, _)| *other != index).map(|(_, uses)| uses);
        for name in declared("inputs", script) {
            if !set_by_rust.contains(&name)
                && !others().any(|(assigned, _)| assigned.contains(&name))
            {
                problems.push(format!("{path}: nothing supplies the input `{name}`"));
            }
            if !uses[index].1.contains(&name) {
                problems.push(format!("{path} does not read its input `{name}`"));
            }
        }
        for name in declared("outputs", script) {
            if !read_by_rust.contains(&name) && !others().any(|(_, read)| read.contains(&name)) {
                problems.push(format!("{path}: nothing reads the output `{name}`"));
            }
        }
    }
    assert_none(&problems);
}
