//! What ansible-core answered, kept in `tests/fixtures/answers/`, so that not every run has to ask it again.
//!
//! A record only saves time. ansible-core is asked live about a case that is new or whose inputs changed,
//! about every case that differs from its record, and about a sample that is another one each day.
//! Without the feature `test-hosts` it is never asked, and the record decides. `RRECOVER_PEERS` says more:
//!
//! | value | meaning |
//! |---|---|
//! | `all` | ask about every case and renew the records |
//! | `check` | ask about every case and write nothing: `make test-all` continues only in an unchanged tree |
//! | `new` | ask about cases without a valid record, and add theirs |
//! | `2026-01-31` | the sample of that day |

#![allow(dead_code, reason = "each test binary uses its own part")]

use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Mutex;

/// One case in so many is in the day's sample.
const SAMPLE: u8 = 32;

/// Stands in a record for the folder of the checkout.
const CHECKOUT: &str = "@checkout@";

/// A case: its name, and the fingerprint of all that its answer depends on.
#[derive(Debug, Clone)]
pub(crate) struct Case {
    pub(crate) name: String,
    pub(crate) inputs: String,
}

/// The records of one file.
pub(crate) struct Records {
    file: PathBuf,
    /// The first line: the version of ansible-core, and a fingerprint of the scripts that ask it.
    made_by: Value,
    wanted: String,
    cases: Vec<Case>,
    /// By the name of the case: its inputs then, and the answer.
    kept: BTreeMap<String, (String, Value)>,
    heard: Mutex<BTreeMap<String, Value>>,
}

impl Records {
    /// The records in `tests/fixtures/answers/NAME.jsonl`, of these cases; `tools` are our scripts below
    /// `tests/tools` that ask ansible-core.
    pub(crate) fn open(name: &str, tools: &[&str], cases: Vec<Case>) -> Self {
        let folder = repository().join("tests/tools");
        let scripts: Vec<PathBuf> =
            ["ansible-venv.sh"].iter().chain(tools).map(|tool| folder.join(tool)).collect();
        let made_by = json!({
            "ansible-core": version(&scripts[0]),
            "tools": fingerprint(&folder, &scripts, &Value::Null),
        });
        let file = repository().join("tests/fixtures/answers").join(name).with_extension("jsonl");
        let text = std::fs::read_to_string(&file).unwrap_or_default();
        let text = text.replace(CHECKOUT, &repository().display().to_string());
        let mut lines = text.lines().map(|line| {
            serde_json::from_str::<Value>(line)
                .unwrap_or_else(|error| panic!("{}: {error}", file.display()))
        });
        let mut kept = BTreeMap::new();
        if lines.next().is_some_and(|first| first == made_by) {
            for mut line in lines {
                let text = |key: &str| line[key].as_str().unwrap().to_owned();
                let (case, inputs) = (text("case"), text("inputs"));
                kept.insert(case, (inputs, line["answer"].take()));
            }
        }
        let wanted = std::env::var("RRECOVER_PEERS").unwrap_or_default();
        Self { file, made_by, wanted, cases, kept, heard: Mutex::default() }
    }

    /// The answer on record, unless ansible-core has to be asked now.
    pub(crate) fn answer(&self, case: &Case) -> Option<&Value> {
        let valid = self.kept.get(&case.name).filter(|(inputs, _)| *inputs == case.inputs);
        let (_, answer) = valid?;
        let today = match self.wanted.as_str() {
            "all" | "check" => return None,
            "new" => return Some(answer),
            _ if !cfg!(feature = "test-hosts") => return Some(answer),
            "" => jiff::ZonedDateTime::now().date().to_string(),
            day => day.to_owned(),
        };
        let chance = Sha256::digest(format!("{today} {}", case.name));
        (!chance[0].is_multiple_of(SAMPLE)).then_some(answer)
    }

    /// Remembers what ansible-core answered just now.
    pub(crate) fn hear(&self, case: &Case, answer: Value) {
        self.heard.lock().unwrap().insert(case.name.clone(), answer);
    }

    /// Writes what was heard, when the environment asks for it. Cases that are no more go.
    pub(crate) fn renew(&self) {
        if !["all", "new"].contains(&self.wanted.as_str()) || self.cases.is_empty() {
            return;
        }
        let heard = self.heard.lock().unwrap();
        let mut text = self.made_by.to_string() + "\n";
        let mut cases: Vec<&Case> = self.cases.iter().collect();
        cases.sort_by_key(|case| &case.name);
        for case in cases {
            let now = heard.get(&case.name).map(|answer| (&case.inputs, answer));
            let before = self.kept.get(&case.name).map(|(inputs, answer)| (inputs, answer));
            if let Some((inputs, answer)) = now.or(before) {
                let line = json!({"case": case.name, "inputs": inputs, "answer": answer});
                text += &(line.to_string() + "\n");
            }
        }
        std::fs::create_dir_all(self.file.parent().unwrap()).unwrap();
        let text = text.replace(&repository().display().to_string(), CHECKOUT);
        std::fs::write(&self.file, text).unwrap();
    }

    /// Compares all cases. `ask` has the answers of ansible-core to the cases with these numbers, in
    /// order; `compare` says where one differs from ours.
    pub(crate) fn differences(
        &self,
        ask: impl Fn(&[usize]) -> Vec<Value>,
        compare: impl Fn(usize, &Value) -> Vec<String>,
    ) -> Vec<String> {
        let same = |at: &usize| {
            self.answer(&self.cases[*at]).is_some_and(|answer| compare(*at, answer).is_empty())
        };
        let live: Vec<usize> = (0..self.cases.len()).filter(|at| !same(at)).collect();
        if !cfg!(feature = "test-hosts") {
            let differences = |at: usize| match self.answer(&self.cases[at]) {
                Some(answer) => compare(at, answer),
                None => vec![format!("{}: run `make test-peers ASK=new`", self.cases[at].name)],
            };
            return live.into_iter().flat_map(differences).collect();
        }
        let answers = if live.is_empty() { Vec::new() } else { ask(&live) };
        assert_eq!(answers.len(), live.len(), "Ansible did not answer everything");
        let mut found = Vec::new();
        for (at, answer) in live.into_iter().zip(answers) {
            found.extend(compare(at, &answer));
            self.hear(&self.cases[at], answer);
        }
        self.renew();
        found
    }
}

/// A fingerprint of files, by their places in `root` and their content, and of what else matters.
pub(crate) fn fingerprint(root: &Path, files: &[PathBuf], more: &Value) -> String {
    let mut hash = Sha256::new();
    let mut add = |text: &[u8]| {
        hash.update(text.len().to_le_bytes());
        hash.update(text);
    };
    for file in files {
        // Another checkout has the same answers.
        add(file.strip_prefix(root).unwrap().as_os_str().as_encoded_bytes());
        add(&std::fs::read(file).unwrap());
    }
    add(more.to_string().replace(&root.display().to_string(), "").as_bytes());
    hex::encode(&hash.finalize()[..12])
}

/// Every file below a folder, or the file itself, in order.
pub(crate) fn files(path: &Path) -> Vec<PathBuf> {
    if !path.is_dir() {
        return vec![path.to_owned()];
    }
    let mut entries: Vec<PathBuf> =
        std::fs::read_dir(path).unwrap().map(|entry| entry.unwrap().path()).collect();
    entries.sort();
    entries.iter().flat_map(|path| files(path)).collect()
}

pub(crate) fn repository() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR"))
}

/// The version that a script installs.
fn version(script: &Path) -> String {
    let script = std::fs::read_to_string(script).unwrap();
    let line = script.lines().find_map(|line| line.strip_prefix("version="));
    line.unwrap().to_owned()
}

#[test]
fn a_check_asks_about_a_recorded_case_and_writes_nothing() {
    for (wanted, writes) in [("check", false), ("all", true)] {
        let directory = tempfile::tempdir().unwrap();
        let case = Case { name: "case".to_owned(), inputs: String::new() };
        let records = Records {
            file: directory.path().join("answers.jsonl"),
            wanted: wanted.to_owned(),
            kept: [(case.name.clone(), (case.inputs.clone(), json!("old")))].into(),
            ..Records::open("none", &[], vec![case.clone()])
        };
        assert_eq!(records.answer(&case), None, "{wanted}");
        records.hear(&case, json!("new"));
        records.renew();
        assert_eq!(records.file.exists(), writes, "{wanted}");
    }
}
