//! Asks `ansible-inventory` and `ansible --list-hosts` the same questions as [`Inventory`], for every
//! folder below `tests/fixtures/inventories`, for our sample inventory, and for the inventories in a checkout of Kubespray.
//!
//! A case folder holds an inventory and, when it is not called `inventory`, the file `args`: one
//! option of `ansible-inventory` a line. Paths in it are relative to the folder. The file `patterns`
//! holds host patterns, one a line.

#[cfg(feature = "test-hosts")]
#[path = "support/checkout.rs"]
mod checkout;
#[path = "support/peers.rs"]
mod peers;

use peers::{Records, repository};
use rrecover_base::redact::Redactor;
use rrecover_playbook::inventory::{Inventory, Sources, to_json, to_yaml};
use rrecover_playbook::vault::{Identity, Vault};
use serde_json::{Value, json};
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Arc;

/// The differences shown when a test fails stop here.
const SHOWN_LINES: usize = 60;

/// What Ansible is asked, and our own answer.
struct Question {
    name: String,
    directory: PathBuf,
    asked: Value,
    ours: String,
}

struct Case {
    name: String,
    directory: PathBuf,
    sources: Sources,
    arguments: Vec<String>,
}

impl Case {
    /// A case from options; relative paths are below `directory`.
    fn new(name: &str, directory: &Path, options: &str) -> Self {
        let absolute = |path: &str| directory.join(path).display().to_string();
        let playbook_dirs = vec![directory.to_owned()];
        let mut sources = Sources { playbook_dirs, ..Sources::default() };
        let mut arguments = Vec::new();
        let mut identities = Vec::new();
        for line in options.lines() {
            let (option, value) = line.split_once(' ').unwrap();
            let value = match option {
                "-i" if value.contains(',') => value.to_owned(),
                "-i" | "--playbook-dir" | "--vault-password-file" => absolute(value),
                "--vault-id" => {
                    let (id, file) = value.split_once('@').unwrap();
                    format!("{id}@{}", absolute(file))
                }
                "-e" => value
                    .strip_prefix('@')
                    .map_or(value.to_owned(), |file| format!("@{}", absolute(file))),
                _ => panic!("{name}: unknown option {option}"),
            };
            match option {
                "-i" => sources.inventory.push(value.clone()),
                "-e" => sources.extra_vars.push(value.clone()),
                "--vault-id" | "--vault-password-file" => {
                    identities.push(Identity::parse(&value, directory));
                }
                _ => sources.playbook_dirs = vec![PathBuf::from(&value)],
            }
            arguments.extend([option.to_owned(), value]);
        }
        let ask = |prompt: &str| panic!("{name}: asked for {prompt}");
        sources.vault = Vault::unlock(&identities, false, &Redactor::default(), &ask).unwrap();
        Self { name: name.to_owned(), directory: directory.to_owned(), sources, arguments }
    }

    fn load(&self) -> Inventory {
        Inventory::load(&self.sources)
            .unwrap_or_else(|problems| panic!("{}:\n{problems}", self.name))
    }

    /// A question for one of Ansible's tools, and our own answer to it.
    fn question(&self, tool: &str, more: &[&str], ours: String) -> Question {
        let arguments: Vec<&str> =
            self.arguments.iter().map(String::as_str).chain(more.iter().copied()).collect();
        let asked = json!({"tool": tool, "arguments": arguments, "directory": self.directory});
        let name = format!("{} {}", self.name, more.join(" "));
        Question { name, directory: self.directory.clone(), asked, ours }
    }
}

/// The case folders, and the sample inventory of this repository.
fn cases() -> Vec<Case> {
    let mut folders: Vec<PathBuf> =
        std::fs::read_dir(repository().join("tests/fixtures/inventories"))
            .unwrap()
            .map(|entry| entry.unwrap().path())
            .collect();
    folders.sort();
    assert!(folders.len() >= 60, "the corpus has shrunk to {} cases", folders.len());
    let mut cases: Vec<Case> = folders
        .iter()
        .map(|folder| {
            let options = std::fs::read_to_string(folder.join("args"));
            let name = folder.file_name().unwrap().to_string_lossy();
            Case::new(&name, folder, &options.unwrap_or("-i inventory".into()))
        })
        .collect();
    cases.push(Case::new("sample", &repository().join("inventory"), "-i sample"));
    cases.push(Case::new(
        "sample file",
        &repository().join("inventory"),
        "-i sample/inventory.ini",
    ));
    cases
}

impl Question {
    fn recorded(&self) -> peers::Case {
        let files = peers::files(&self.directory);
        let inputs = peers::fingerprint(&self.directory, &files, &self.asked);
        peers::Case { name: self.name.clone(), inputs }
    }
}

/// Fails where Ansible's answers are others. `record` names the file that keeps them.
fn compare(record: &str, questions: &[Question]) {
    let cases = questions.iter().map(Question::recorded).collect();
    let records = Records::open(record, &["ansible_answers.py"], cases);
    let found = records.differences(
        |live| ask_ansible(live.iter().map(|at| &questions[*at])),
        |at, answer| difference(&questions[at], answer).into_iter().collect(),
    );
    assert_none(&found);
}

fn assert_none(differences: &[String]) {
    let all = differences.join("\n");
    let shown: Vec<&str> = all.lines().take(SHOWN_LINES).collect();
    assert!(differences.is_empty(), "{} differences\n{}", differences.len(), shown.join("\n"));
}

/// Ansible's answers to `questions`, in order; two processes share the work.
fn ask_ansible<'a>(questions: impl Iterator<Item = &'a Question>) -> Vec<Value> {
    let questions: Vec<&Value> = questions.map(|question| &question.asked).collect();
    let (first, second) = questions.split_at(questions.len() / 2);
    let bin = ansible();
    std::thread::scope(|scope| {
        let half = scope.spawn(|| answers(&bin, second));
        let mut all = answers(&bin, first);
        all.extend(half.join().unwrap());
        all
    })
}

/// The directory of Ansible's programs.
fn ansible() -> PathBuf {
    let venv = Command::new(repository().join("tests/tools/ansible-venv.sh")).output().unwrap();
    assert!(venv.status.success(), "{}", String::from_utf8_lossy(&venv.stderr));
    PathBuf::from(String::from_utf8(venv.stdout).unwrap().trim())
}

fn answers(bin: &Path, questions: &[&Value]) -> Vec<Value> {
    let home = tempfile::tempdir().unwrap();
    let config = home.path().join("ansible.cfg");
    std::fs::write(&config, "[defaults]\n").unwrap();
    let mut ansible = Command::new(bin.join("python"))
        .arg(repository().join("tests/tools/ansible_answers.py"))
        .env_clear()
        .envs([
            ("HOME", home.path()),
            ("PATH", Path::new("/usr/bin:/bin")),
            ("LC_ALL", Path::new("C.UTF-8")),
        ])
        .env("ANSIBLE_CONFIG", &config)
        // What its libraries say of their own age is nobody's concern here.
        .env("PYTHONWARNINGS", "ignore")
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let mut stdin = ansible.stdin.take().unwrap();
    for question in questions {
        writeln!(stdin, "{question}").unwrap();
    }
    drop(stdin);
    let output = ansible.wait_with_output().unwrap();
    let text = String::from_utf8(output.stdout).unwrap();
    text.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

/// Where the two differ. YAML is compared as data, because PyYAML folds long lines.
fn difference(question: &Question, answer: &Value) -> Option<String> {
    let Question { name: what, ours, .. } = question;
    if answer["code"] != 0 {
        return Some(format!("{what}: Ansible failed: {}", answer["stderr"].as_str().unwrap()));
    }
    let data = |text: &str| to_json(&rrecover_base::yaml::parse("", text).unwrap()[0].value());
    let theirs = answer["stdout"].as_str().unwrap();
    let (ours, theirs) = if what.ends_with("--yaml") {
        (data(ours), data(theirs))
    } else {
        (ours.to_owned(), theirs.to_owned())
    };
    if ours == theirs {
        return None;
    }
    let (ours, theirs): (Vec<&str>, Vec<&str>) = (ours.lines().collect(), theirs.lines().collect());
    let only = |left: &[&str], right: &[&str], sign: char| -> Vec<String> {
        let lines = left.iter().filter(|line| !right.contains(line));
        lines.map(|line| format!("  {sign} {line}")).collect()
    };
    let mut lines = only(&theirs, &ours, '-');
    lines.extend(only(&ours, &theirs, '+'));
    if lines.is_empty() {
        lines = vec!["  only the order differs:".to_owned(), theirs.join("\n"), ours.join("\n")];
    }
    Some(format!("{what} (- Ansible, + rrecover):\n{}", lines.join("\n")))
}

/// `--list`, `--host` of each host, `--graph --vars` and `--list --yaml`.
fn listings(case: &Case) -> Vec<Question> {
    let inventory = case.load();
    let mut questions = Vec::new();
    let mut ask = |more: &[&str], ours: String| {
        questions.push(case.question("ansible-inventory", more, ours));
    };
    ask(&["--list"], to_json(&inventory.list(None)) + "\n");
    ask(&["--graph", "--vars"], inventory.graph("all", true).unwrap() + "\n");
    ask(&["--list", "--yaml"], to_yaml(&inventory.list_nested(None)));
    let first = inventory.matching("all[0:1]").unwrap();
    ask(&["--list", "--limit", "all[0:1]"], to_json(&inventory.list(Some(&first))) + "\n");
    // A name that reads as a pattern cannot be asked for, neither here nor there.
    let alone = |host: &&str| inventory.matching(host).is_ok_and(|hosts| hosts == [*host]);
    for host in inventory.hosts().filter(alone) {
        ask(&["--host", host], to_json(&inventory.host(host)) + "\n");
    }
    questions
}

#[test]
fn listings_are_those_of_ansible() {
    let questions: Vec<Question> = cases().iter().flat_map(listings).collect();
    compare("inventories/listings", &questions);
}

/// Such a file cannot be checked out on every system, so it is made here.
#[test]
fn a_host_that_is_named_by_its_address_has_a_file_of_that_name() {
    let directory = tempfile::tempdir().unwrap();
    let variables = directory.path().join("inventory/host_vars");
    std::fs::create_dir_all(&variables).unwrap();
    let hosts = "[etcd]\n2001:db8::1\n[2001:db8::2]:2222\n";
    std::fs::write(directory.path().join("inventory/hosts"), hosts).unwrap();
    std::fs::write(variables.join("2001:db8::1.yml"), "a: 1\n").unwrap();
    let case = Case::new("address", directory.path(), "-i inventory");
    assert_eq!(case.load().host("2001:db8::1")["a"], 1);
    compare("inventories/addresses", &listings(&case));
}

#[test]
fn the_patterns_of_the_cases_select_what_ansible_selects() {
    let mut questions = Vec::new();
    for case in cases() {
        let inventory = case.load();
        let text = std::fs::read_to_string(case.directory.join("patterns")).unwrap_or_default();
        questions.extend(text.lines().map(|pattern| listed(&case, &inventory, pattern)));
    }
    assert!(questions.len() >= 30, "only {} patterns", questions.len());
    compare("inventories/patterns_of_cases", &questions);
}

/// `ansible PATTERN --list-hosts`.
fn listed(case: &Case, inventory: &Inventory, pattern: &str) -> Question {
    let hosts =
        inventory.matching(pattern).unwrap_or_else(|problem| panic!("{pattern}: {problem}"));
    let lines: Vec<String> = hosts.iter().map(|host| format!("    {host}\n")).collect();
    let ours = format!("  hosts ({}):\n{}", hosts.len(), lines.concat());
    case.question("ansible", &["--list-hosts", pattern], ours)
}

#[cfg(feature = "test-hosts")]
mod needs_checkout_of_kubespray {
    use super::*;

    #[test]
    fn listings_of_kubespray_s_own_inventories_are_those_of_ansible() {
        let checkout = checkout::of("kubespray");
        let mut found: Vec<Case> = [
            "inventory/sample",
            "inventory/sample/inventory.ini",
            "inventory/local",
            "test-infra/image-builder/hosts.ini",
        ]
        .iter()
        .map(|path| Case::new(path, &checkout, &format!("-i {path}")))
        .collect();
        // The variables of Kubespray's own test clusters, over its sample.
        let mut clusters: Vec<String> = std::fs::read_dir(checkout.join("tests/files"))
            .unwrap()
            .map(|entry| entry.unwrap().path())
            .filter(|path| path.extension().is_some_and(|extension| extension == "yml"))
            .map(|path| path.file_name().unwrap().to_string_lossy().into_owned())
            .collect();
        clusters.sort();
        assert!(clusters.len() > 10, "only {} test clusters", clusters.len());
        found.extend(clusters.iter().map(|name| {
            Case::new(name, &checkout, &format!("-i inventory/local\n-e @tests/files/{name}"))
        }));
        let questions: Vec<Question> = found.iter().flat_map(listings).collect();
        let answers = ask_ansible(questions.iter());
        assert_eq!(answers.len(), questions.len(), "Ansible did not answer everything");
        let differences =
            questions.iter().zip(&answers).filter_map(|(one, it)| difference(one, it));
        assert_none(&differences.collect::<Vec<_>>());
    }
}

/// Patterns, each with the inventory below: what Ansible selects and in which order.
const PATTERNS: [&str; 44] = [
    "all",
    "*",
    "etcd",
    "etcd:kube_node",
    "etcd,kube_node",
    "kube_node:etcd",
    "kube_node:&etcd",
    "all:!etcd",
    "!etcd:all",
    "!etcd",
    "&etcd",
    "k8s_cluster:&etcd:!node1",
    "k8s_cluster,!etcd",
    "etcd[0]",
    "etcd[-1]",
    "etcd[1:]",
    "etcd[0:1]",
    "etcd[1:1]",
    "etcd[0:0]",
    "etcd[1:99]",
    "kube_control_plane[0],kube_node[0]",
    "all[2]",
    "node*",
    "node?",
    "node1*",
    "node[1-2]",
    "n*[0:2]",
    "node1*[0]",
    "node[!1]",
    "*.example.org",
    "kube*",
    "e*:!*2",
    "~node(1|3)$",
    "~(etcd|kube_node)",
    "~.*1.*:&all",
    "node1,node10",
    "node1:node10",
    "node10, node1 ,node1",
    "ungrouped",
    "empty",
    "empty[0]",
    "2001:db8::1",
    "node1:!node1",
    "al*",
];

const PATTERN_INVENTORY: &str = "\
lone.example.org
2001:db8::1

[kube_control_plane]
node1
node2

[etcd]
node3
node1
node2

[kube_node]
node10
node3
worker.example.org

[k8s_cluster:children]
kube_node
kube_control_plane

[empty]
";

#[test]
fn patterns_select_what_ansible_selects_in_its_order() {
    let directory = tempfile::tempdir().unwrap();
    std::fs::write(directory.path().join("hosts"), PATTERN_INVENTORY).unwrap();
    let case = Case::new("patterns", directory.path(), "-i hosts");
    let inventory = case.load();
    let questions: Vec<Question> =
        PATTERNS.iter().map(|pattern| listed(&case, &inventory, pattern)).collect();
    compare("inventories/patterns", &questions);
}

#[test]
fn encrypted_values_are_opened_when_they_are_read_and_never_rendered() {
    let cases = cases();
    let case = cases.iter().find(|case| case.name == "vault_values").unwrap();
    let scope = rrecover_playbook::plan::HostScopes::new(&Arc::new(case.load()), "run").of("n1");
    let question = |name: &str| {
        let shown = to_json(&json!({name: scope.get(name).unwrap().unwrap()}));
        let asked = ["n1", "-m", "debug", "-a", &format!("var={name}")];
        case.question("ansible", &asked, format!("n1 | SUCCESS => {shown}\n"))
    };
    compare("inventories/vault", &["secret", "after", "nested"].map(question));
    assert_eq!(scope.get("after").unwrap().unwrap(), "hunter {{ 1+1 }}");
}

#[test]
fn what_stands_in_an_encrypted_file_is_struck_out() {
    let directory = repository().join("tests/fixtures/inventories/vault_files");
    let redactor = Redactor::default();
    let identities = [Identity::parse("default@password", &directory)];
    let ask = |_: &str| unreachable!();
    let vault = Vault::unlock(&identities, false, &redactor, &ask).unwrap();
    let inventory = vec![directory.join("inventory").display().to_string()];
    Inventory::load(&Sources { inventory, vault, ..Sources::default() }).unwrap();
    for text in ["from the vault", "in an ini file", "a secret"] {
        assert_eq!(redactor.clean(text), "***", "{text}");
    }
    assert_eq!(redactor.clean("shown"), "shown");
}

#[test]
fn names_that_ansible_only_warns_about_match_nothing_or_are_refused() {
    let directory = tempfile::tempdir().unwrap();
    std::fs::write(directory.path().join("hosts"), PATTERN_INVENTORY).unwrap();
    let inventory = Case::new("patterns", directory.path(), "-i hosts").load();
    for pattern in ["nobody", "etcd:nobody", "all:!nobody", "etcd:&nobody", "x*"] {
        assert!(inventory.select(pattern).is_err(), "{pattern}");
        assert!(inventory.matching(pattern).is_ok(), "{pattern}");
    }
    assert!(
        inventory.matching("etcd[3]").is_err(),
        "an index that is not there is an error in Ansible too"
    );
}

#[test]
fn a_limit_may_stand_in_a_file() {
    let directory = tempfile::tempdir().unwrap();
    std::fs::write(directory.path().join("hosts"), PATTERN_INVENTORY).unwrap();
    let retry = directory.path().join("run.retry");
    std::fs::write(&retry, "node10\n\n node1 \n").unwrap();
    let inventory = Case::new("patterns", directory.path(), "-i hosts").load();
    let pattern = format!("@{}", retry.display());
    assert_eq!(inventory.select(&pattern).unwrap(), ["node10", "node1"]);
    assert_eq!(inventory.select(&format!("etcd,&{pattern}")).ok(), None);
    assert_eq!(inventory.select(&format!("{pattern},!node1")).unwrap(), ["node10"]);
}
