//! Kills a playbook with SIGKILL after each record of its journal and at random moments, resumes it, and compares
//! the hosts with what a run leaves that nobody disturbs.
//!
//! The caller breaks the cluster in the same way before each pass. A run is killed as soon as its journal has a record
//! that no killed run had. Resumed, it may take another way, so passes follow until no record is left.
//!
//! With `RRECOVER_KILL_SEED`, only every eighth record is a kill point, and the seed selects which.

use crate::cut_off::{EXITED, Operator, hosts_of_step, kill_when, last_words, run_directories};
use rrecover_lab::Lab;
use std::collections::{BTreeMap, BTreeSet};
use std::io::{Read as _, Seek as _, SeekFrom};
use std::path::PathBuf;
use std::time::{Duration, Instant};

/// How many runs of the last pass are killed at random, unless one ends before.
const AT_RANDOM: usize = 5;

/// With a seed, one record in this many is a kill point, after [`LEAST_KILLS`] kills at every record.
const STRIDE: usize = 8;

/// A matrix with fewer kills has shown nothing.
const LEAST_KILLS: usize = 4;

/// The step that adds a host to etcd as a new member.
pub(crate) const JOIN: &str = "add-it-to-the-member-list";

/// Files, etcd's settings, services, and what a run may have left unfinished. Certificates and ids are new each time.
const HOST: &str = r"
find /etc/etcd.env /etc/ssl/etcd /etc/kubernetes /etc/nginx /etc/systemd/system /usr/local/bin \
    \( -type f -o -type l \) -printf '%p %m %u\n' 2>/dev/null
find /usr/local/bin -type f -printf '%p %s bytes\n'
find /var/lib/etcd /var/lib/etcd/member /var/lib/etcd/.complete -maxdepth 0 -printf '%p %m %u\n' 2>/dev/null
ls -d /var/lib/rrecover/lock /var/lib/rrecover/joining /var/lib/rrecover/rebuilding 2>/dev/null
sed 's/-rr-.*/-rr-RUN/; s/^ETCD_INITIAL_CLUSTER=//; s/,/\n/g' /etc/etcd.env /var/lib/rrecover/tokens/* 2>/dev/null
for unit in etcd kubelet containerd; do
    echo $unit $(systemctl is-active --quiet $unit && echo active) $(systemctl is-enabled $unit 2>/dev/null)
done";

/// The passes of one playbook.
#[derive(Default)]
pub(crate) struct CrashMatrix {
    undisturbed: Option<Undisturbed>,
    /// The records after which a run was killed.
    covered: BTreeSet<String>,
    /// How many records are kill points, where not all are.
    sample: Option<usize>,
    kills: usize,
    done: bool,
}

struct Undisturbed {
    records: BTreeSet<String>,
    took: Duration,
    hosts: BTreeSet<String>,
}

impl CrashMatrix {
    /// A matrix with only `points` kill points, the same ones each time, and no kills at random moments.
    #[allow(dead_code, reason = "each test binary uses its own part")]
    pub(crate) fn sample(points: usize) -> Self {
        Self { sample: Some(points), ..Self::default() }
    }

    /// Whether no further pass is needed.
    pub(crate) fn is_done(&self) -> bool {
        self.done
    }

    /// Takes a playbook with its arguments to its end; the first time without a kill.
    pub(crate) async fn pass(&mut self, operator: &impl Operator, lab: &Lab, play: &[&str]) {
        let mut journals = Journals::of(operator);
        let Some(undisturbed) = self.undisturbed.take() else {
            let start = Instant::now();
            kill_when(operator, play, "its end", || false);
            let (took, mut records) = (start.elapsed(), journals.news());
            if let Some(points) = self.sample {
                let steps: Vec<_> = records.iter().filter(|one| one.starts_with("step_")).collect();
                let middle =
                    |part: usize| steps[(2 * part + 1) * steps.len() / (2 * points)].clone();
                records = (0..points).map(middle).collect();
            }
            self.undisturbed = Some(Undisturbed { records, took, hosts: hosts(lab).await });
            return;
        };
        let last = undisturbed.records.is_subset(&self.covered);
        if last {
            self.kill_at_random(operator, play, &mut journals, undisturbed.took);
        } else {
            let before = self.covered.len();
            let only = self.sample.map(|_| &undisturbed.records);
            self.kill_after_records(operator, play, &mut journals, only);
            let left: Vec<_> = undisturbed.records.difference(&self.covered).collect();
            assert!(self.covered.len() > before, "never reached again: {left:?}");
        }
        assert_hosts_match(operator, lab, &undisturbed.hosts).await;
        if last && !self.done {
            self.report(play);
        }
        self.done = last || (self.sample.is_some() && undisturbed.records.is_subset(&self.covered));
        self.undisturbed = Some(undisturbed);
    }

    #[expect(clippy::print_stdout, reason = "the result is for docs/evidence/reliability.md")]
    fn report(&self, play: &[&str]) {
        assert!(self.kills >= LEAST_KILLS, "only {} runs were killed", self.kills);
        let points = self.covered.len();
        println!("result: {}: {points} kill points, {} runs killed", play[0], self.kills);
    }

    /// Kills after each record that is not covered yet, or after `only` these.
    fn kill_after_records(
        &mut self,
        operator: &impl Operator,
        play: &[&str],
        journals: &mut Journals<'_, impl Operator>,
        only: Option<&BTreeSet<String>>,
    ) {
        while let Some(what) = journals.next_command(play) {
            let known = self.covered.len();
            let skipped = match seed() {
                Some(seed) if self.kills >= LEAST_KILLS => STRIDE - 1 - (known + seed) % STRIDE,
                _ => 0,
            };
            let reached = || {
                let is_point = |record: &String| only.is_none_or(|only| only.contains(record));
                self.covered.extend(journals.news().into_iter().filter(is_point));
                self.covered.len() > known + skipped
            };
            if !kill_when(operator, what, "a new record", reached) {
                break;
            }
            self.kills += 1;
        }
    }

    fn kill_at_random(
        &mut self,
        operator: &impl Operator,
        play: &[&str],
        journals: &mut Journals<'_, impl Operator>,
        took: Duration,
    ) {
        let enough = self.kills + AT_RANDOM;
        while let Some(what) = journals.next_command(play) {
            let (start, moment) = (Instant::now(), took.mul_f64(fastrand::f64() * 0.7));
            let reached = || self.kills < enough && start.elapsed() > moment;
            if !kill_when(operator, what, &format!("{moment:?}"), reached) {
                break;
            }
            self.kills += 1;
        }
    }
}

/// The number in `RRECOVER_KILL_SEED`, if it is set and not empty.
fn seed() -> Option<usize> {
    std::env::var("RRECOVER_KILL_SEED")
        .ok()
        .filter(|it| !it.is_empty())
        .map(|it| it.parse().unwrap())
}

/// One pass alone, where a cluster takes too long to make anew.
/// The caller looks at what it leaves.
#[allow(dead_code, reason = "each test binary uses its own part")]
pub(crate) fn kill_at_every_record(operator: &impl Operator, play: &[&str]) {
    let mut matrix = CrashMatrix::default();
    matrix.kill_after_records(operator, play, &mut Journals::of(operator), None);
    matrix.report(play);
}

/// Follows an operator's journals.
struct Journals<'a, O> {
    operator: &'a O,
    /// How many bytes of each were read.
    read: BTreeMap<PathBuf, u64>,
    /// The kind of the last record of this pass.
    last: Option<String>,
}

impl<'o, O: Operator> Journals<'o, O> {
    fn of(operator: &'o O) -> Self {
        let mut journals = Self { operator, read: BTreeMap::new(), last: None };
        journals.news();
        Self { last: None, ..journals }
    }

    /// Returns run-independent keys of new journal records.
    fn news(&mut self) -> BTreeSet<String> {
        let mut news = BTreeSet::new();
        for run in run_directories(&self.operator.state()) {
            let path = run.join("journal.jsonl");
            let (read, mut bytes) = (self.read.entry(run).or_default(), Vec::new());
            if !path.metadata().is_ok_and(|file| file.len() > *read) {
                continue;
            }
            let mut file = std::fs::File::open(path).unwrap();
            file.seek(SeekFrom::Start(*read)).unwrap();
            file.read_to_end(&mut bytes).unwrap();
            for line in
                bytes.split_inclusive(|byte| *byte == b'\n').filter(|line| line.ends_with(b"\n"))
            {
                *read += line.len() as u64;
                let record = &serde_json::from_slice::<serde_json::Value>(line).unwrap()["record"];
                let (kind, step) = (record["kind"].as_str().unwrap(), &record["step"]);
                let task =
                    step["id"].as_str().and_then(|id| id.split('+').next()).unwrap_or_default();
                // Without the host: which one has which part changes with etcd's leader.
                news.insert(format!("{kind} {task} {}", step["item"]));
                let failed = record["exit_code"].as_u64().is_some_and(|code| code != 0);
                assert!(
                    !failed,
                    "{}\n{}",
                    String::from_utf8_lossy(&bytes),
                    last_words(self.operator)
                );
                self.last = Some(kind.to_owned());
            }
        }
        news
    }

    /// What an operator types now; nothing when the run has finished.
    fn next_command<'a>(&mut self, play: &'a [&'a str]) -> Option<&'a [&'a str]> {
        self.news();
        match self.last.as_deref() {
            None => Some(play),
            Some("run_finished") => None,
            Some(_) => Some(&["resume"]),
        }
    }
}

/// Asserts that the hosts match `undisturbed`, the result of [`hosts`] after a run that was not killed.
pub(crate) async fn assert_hosts_match(
    operator: &impl Operator,
    lab: &Lab,
    undisturbed: &BTreeSet<String>,
) {
    let mut expected = undisturbed.clone();
    // Once the restored members have quorum, `resume` adds the others as new members. Their `member` directory is
    // then created by etcd, under the account that it runs as, and not by a restore.
    for host in hosts_of_step(&operator.state(), JOIN) {
        let directory = format!("{host}: /var/lib/etcd/member ");
        let line = undisturbed.iter().find(|line| line.starts_with(&directory)).unwrap();
        let account = lab.exec(&host, "stat -c %U /proc/$(pidof etcd)/status").await.unwrap();
        expected.remove(line);
        expected.insert(format!("{} {}", line.rsplit_once(' ').unwrap().0, account.trim()));
    }
    let mut hosts = hosts(lab).await;
    // A run that is killed after its last record leaves its lock, which the next one knows to be stale.
    let unlocked = last_words(operator).ends_with(EXITED);
    hosts.retain(|line| unlocked || !line.ends_with("/rrecover/lock"));
    let missing: Vec<_> = expected.difference(&hosts).collect();
    let more: Vec<_> = hosts.difference(&expected).collect();
    assert!(
        hosts == expected,
        "missing: {missing:#?}\nunexpected: {more:#?}\n{}",
        last_words(operator)
    );
}

/// What is compared of all hosts that are on, with names in the place of addresses.
pub(crate) async fn hosts(lab: &Lab) -> BTreeSet<String> {
    let mut lines = BTreeSet::new();
    for host in lab.status().await.unwrap().iter().filter(|host| host.is_running()) {
        let mut text = lab.exec(&host.name, HOST).await.unwrap();
        for known in lab.hosts() {
            text = text.replace(&format!("{}:", known.address), &format!("{}:", known.name));
        }
        lines.extend(text.lines().map(|line| format!("{}: {line}", host.name)));
    }
    lines
}
