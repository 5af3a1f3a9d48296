//! Every file of the corpus of the fuzz targets, through the same functions: what fuzzing found once stays found. Then
//! the files again, mixed with each other and damaged, for a few seconds: what a change breaks is found before
//! `tools/fuzz.sh` runs for long. They are the same in every run.

#[expect(unreachable_pub, reason = "it is the fuzz package's library, too")]
#[path = "../fuzz/src/lib.rs"]
mod bodies;

use fastrand::Rng;
use std::path::Path;
use std::time::{Duration, Instant};

/// A file that takes longer is a finding.
const LONGEST: Duration = Duration::from_secs(5);
/// How long each target gets damaged files.
const DAMAGED: Duration = Duration::from_secs(5);
/// As `tools/fuzz.sh` has it, in bytes.
const LARGEST: usize = 4096;

fn run(target: &str, body: fn(&[u8])) {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("fuzz/corpus").join(target);
    let entries = std::fs::read_dir(&folder).unwrap_or_else(|error| panic!("{target}: {error}"));
    let path = |entry: std::io::Result<std::fs::DirEntry>| entry.map(|entry| entry.path());
    let paths: Result<Vec<_>, _> = entries.map(path).collect();
    let mut paths = paths.unwrap_or_else(|error| panic!("{target}: {error}"));
    paths.sort();
    let mut files = Vec::new();
    for path in paths {
        let data = std::fs::read(&path).unwrap_or_else(|error| panic!("{target}: {error}"));
        try_one(&path.display().to_string(), body, &data);
        files.push(data);
    }
    assert!(files.len() > 10, "the corpus of {target} has shrunk to {} files", files.len());

    let (begun, mut random) = (Instant::now(), Rng::with_seed(1));
    while begun.elapsed() < DAMAGED {
        let data = damaged(&files, &mut random);
        try_one(&format!("{target}, {:?}", String::from_utf8_lossy(&data)), body, &data);
    }
}

/// Fails with the input's name when the function panics, or takes too long.
fn try_one(name: &str, body: fn(&[u8]), data: &[u8]) {
    let begun = Instant::now();
    let ended = std::panic::catch_unwind(|| body(data));
    assert!(ended.is_ok(), "it panics with {name}");
    assert!(begun.elapsed() < LONGEST, "{name} takes {:?}", begun.elapsed());
}

/// One of the files with up to four changes: a part is lost, comes twice or comes from another file, or a byte differs.
fn damaged(files: &[Vec<u8>], random: &mut Rng) -> Vec<u8> {
    let part = |data: &[u8], random: &mut Rng| {
        let start = random.usize(..=data.len());
        start..(start + random.usize(..=32)).min(data.len())
    };
    let mut data = files[random.usize(..files.len())].clone();
    for _ in 0..random.usize(1..=4) {
        let at = part(&data, random);
        let other = &files[random.usize(..files.len())];
        let new = match random.u8(..4) {
            0 => Vec::new(),
            1 => data[at.clone()].repeat(2),
            2 => other[part(other, random)].to_vec(),
            _ => data[at.clone()].iter().map(|byte| byte ^ (1 << random.u8(..8))).collect(),
        };
        data.splice(at, new);
    }
    data.truncate(LARGEST);
    data
}

#[test]
fn ini() {
    run("ini", bodies::ini::run);
}

#[test]
fn yaml_inventory() {
    run("yaml_inventory", bodies::yaml_inventory::run);
}

#[test]
fn host_pattern() {
    run("host_pattern", bodies::host_pattern::run);
}

#[test]
fn vault() {
    run("vault", bodies::vault::run);
}

#[test]
fn playbook() {
    run("playbook", bodies::playbook::run);
}

#[test]
fn template() {
    run("template", bodies::template::run);
}

#[test]
fn ssh_config() {
    run("ssh_config", bodies::ssh_config::run);
}

#[test]
fn text() {
    run("text", bodies::text::run);
}

#[test]
fn etcd_files() {
    run("etcd_files", bodies::datastore::etcd);
}

#[test]
fn sqlite_files() {
    run("sqlite_files", bodies::datastore::sqlite);
}
