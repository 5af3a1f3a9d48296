//! Probes etcd on one host: finds etcd's unit and paths (the layout), then runs one script that inspects them.

use super::collector::Collector;
use super::crash::{self, ETCD_EXIT};
use super::credentials::Credentials;
use super::etcd_files::{EtcdFiles, Inspected};
use super::layout::configuration;
use super::sections::{FrameError, Sections};
use super::{CANDIDATES, ProbeHost, ProbeLimits, log, peer_port, script};
use crate::etcd_json::snapshot_status;
use rrecover_base::redact::Secret;
use rrecover_shell::variables;
use rrecover_ssh::{Connection, RunAs, TransportError};
use rrecover_state::env_file::EnvFile;
use rrecover_state::layout::Layout;
use rrecover_state::paths::Deployment;
use rrecover_state::status::{
    DataContent, DataDir, EtcdConfig, EtcdHost, LogFacts, LogSign, PeerFacts, RunMarks,
    StoredFacts, Tools, Unit, UnsafeSetting,
};
use rrecover_state::unsafe_settings::{FORCE, NEW, Source, without_force, without_new};

const SCRIPT: &str = include_str!("host.sh");
/// The probe script for the many hosts that do not run etcd. It reports only the user ID and the time.
const WITHOUT_ETCD: &str =
    "date '+== begin%n|%s %N'; echo '== user'; echo \"|$(id -u)\"; date '+== end%n|%s %N'";

/// The result of the probe script `host.sh`, before any member has been queried.
#[derive(Debug)]
pub(super) struct Look {
    pub(super) etcd: EtcdHost,
    pub(super) clock_offset_ms: Option<i64>,
    /// The credentials for etcd's client port; `None` if the host has no usable client certificate.
    pub(super) credentials: Option<Credentials>,
    /// The member's peer certificate, and the CA with which it verifies its peers.
    pub(super) peer_credentials: Option<Credentials>,
    pub(super) programs: Option<String>,
    ca_key: Option<String>,
    /// The configured space quota, in bytes; 0 if unknown.
    pub(super) quota: i64,
    /// The names of the probe script's sections that timed out.
    pub(super) unanswered: Vec<String>,
    /// Whether the data directory was inspected. If not, `etcd.data` is meaningless.
    pub(super) data_seen: bool,
}

/// etcd's default space quota, in bytes.
const DEFAULT_QUOTA: i64 = 2 << 30;

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum LookError {
    #[error(transparent)]
    Transport(#[from] TransportError),
    #[error(transparent)]
    Frame(#[from] FrameError),
    #[error("commands on the host run as uid {0}, not as root: set `ansible_become`")]
    NotRoot(String),
    #[error("the probe script exited with status {rc}: {stderr}")]
    Script { rc: i32, stderr: String },
    /// The probe timed out. Holds the names of the unfinished sections.
    #[error("{}", super::too_slow(.0))]
    Unanswered(Vec<String>),
    #[error("the host's files still refer to others after {0} round trips")]
    Endless(usize),
}

impl From<LookError> for rrecover_playbook::modules::ModuleError {
    fn from(error: LookError) -> Self {
        match error {
            LookError::Transport(error) => error.into(),
            other => Self::Failed(format!("cannot read the host's layout: {other}")),
        }
    }
}

/// Runs the etcd probe scripts on a host.
pub(super) async fn look(
    connection: &dyn Connection,
    run_as: Option<RunAs>,
    target: &ProbeHost,
    limits: &ProbeLimits,
) -> Result<Look, LookError> {
    let declared = &target.paths;
    if !target.etcd {
        let answer = script::run(connection, run_as, WITHOUT_ETCD.to_owned(), limits).await?;
        let look = read(&answer.text, &declared.data_dir, answer.our_ms, Inspected::default())?;
        return Ok(Look { unanswered: answer.unanswered, ..look });
    }
    // If reading the layout times out, the member can still be queried with the inventory's values.
    let (layout, mut late) = match configuration(connection, run_as.clone(), declared, limits).await
    {
        Ok(configuration) => (Layout::of(&configuration, declared), Vec::new()),
        Err(LookError::Unanswered(late)) => (Layout::declared(declared), late),
        Err(error) => return Err(error),
    };
    let script = [
        "identifies=yes\n",
        &script::prelude(limits),
        &rrecover_shell::for_etcd(&layout, declared, &target.name),
        &variables(&[("data", &layout.data_dir)]),
        CANDIDATES,
        ETCD_EXIT,
        &super::server_layout(),
        SCRIPT,
    ];
    let mut collector = Collector::new(connection, run_as.clone(), limits, &declared.bin_dir);
    let expected = EtcdFiles::expected(&layout, declared);
    let (answer, early) = tokio::join!(
        script::run(connection, run_as, script.concat(), limits),
        collector.read(|host| expected.inspect(host))
    );
    let answer = answer?;
    late.extend(answer.unanswered);
    let sections = Sections::parse(&answer.text)?;
    let crash = collector.read(|host| crash::read(host, sections.lines("crash"))).await;
    let crash = in_time(crash, &mut late)?.map(|it| it.error);
    let files = expected.found(&sections, &layout);
    let inspected = match early {
        Ok(_) if sections.get("data").is_some() => collector.read(|host| files.inspect(host)).await,
        // Without the script's word on the write-ahead log, the data could seem damaged.
        early => early.map(|it| Inspected { data: None, ..it }),
    };
    let inspected = Inspected { crash, ..in_time(inspected, &mut late)? };
    let mut look = read(&answer.text, &layout.data_dir, answer.our_ms, inspected)?;
    look.etcd.layout = Some(Box::new(Layout { ca_key: look.ca_key.take(), ..layout }));
    Ok(Look { unanswered: late, ..look })
}

/// Returns what the collector has read. If it has timed out, adds what was late to `late`, and returns nothing instead.
fn in_time<T: Default>(read: Result<T, LookError>, late: &mut Vec<String>) -> Result<T, LookError> {
    match read {
        Err(LookError::Unanswered(sections)) => late.extend(sections),
        Err(LookError::Transport(TransportError::Deadline { .. })) => late.push("begin".to_owned()),
        other => return other,
    }
    Ok(T::default())
}

/// Parses the output of `host.sh`. `our_ms` is this machine's time midway between the first and last output line.
pub(super) fn read(
    text: &str,
    data_dir: &str,
    our_ms: i64,
    inspected: Inspected,
) -> Result<Look, LookError> {
    let sections = Sections::parse(text)?;
    let user = sections.lines("user").first().copied().unwrap_or("unknown");
    if user != "0" {
        return Err(LookError::NotRoot(user.to_owned()));
    }
    let (unit, enabled) = unit(sections.lines("unit"));
    let settings = sections.text("config").map(|text| EnvFile::parse(&text));
    let (crash, database_damaged, log_signs) = failure(&sections, inspected.crash);
    let data_seen = inspected.data.is_some();
    let data = inspected
        .data
        .unwrap_or_else(|| DataDir { path: data_dir.to_owned(), ..DataDir::default() });
    let data = with_revision(data, &sections);
    let is_usable = matches!(data.content, DataContent::Present { .. })
        && !database_damaged
        && !log_signs.contains(&LogSign::DiskBroken);
    let distribution = sections.lines("deployment").get(1).filter(|name| !name.is_empty());
    let clock_offset_ms = clock_offset_ms(&sections, our_ms);
    let peer_credentials = credentials(&sections, "peer", clock_offset_ms);
    let etcd = EtcdHost {
        deployment: deployment(sections.lines("deployment")),
        manifest: sections.lines("manifest").first().map(ToString::to_string),
        distribution: distribution.map(ToString::to_string),
        unit,
        enabled,
        running_for: running_for(sections.lines("unit")),
        facts: inspected.facts,
        config: settings.as_ref().map(|settings| config(settings, &sections, &inspected.tokens)),
        data,
        tools: tools(sections.lines("tools")),
        has_ca_key: sections.get("ca_key").is_some(),
        certificates: inspected.certificates,
        unsafe_settings: unsafe_settings(&sections, inspected.has_member),
        log: LogFacts {
            crash,
            signs: log_signs,
            served_other_data: inspected.served_other_data,
            slow_disk: log::slow_disk(&sections.lines("slow").concat()),
        },
        stored: StoredFacts { database_damaged, ..StoredFacts::default() },
        marks: marks(&sections, inspected.marks, is_usable),
        peers: PeerFacts {
            key_matches: peer_credentials.as_ref().is_some_and(|it| peer_port::client(it).is_ok()),
            ..PeerFacts::default()
        },
        ..EtcdHost::default()
    };
    let programs = sections.lines("tools").iter().find_map(|line| line.strip_prefix("in "));
    Ok(Look {
        etcd,
        clock_offset_ms,
        credentials: credentials(&sections, "client", clock_offset_ms),
        peer_credentials,
        programs: programs.map(str::to_owned),
        ca_key: sections.lines("ca_key").first().map(ToString::to_string),
        quota: settings.as_ref().map_or(0, quota),
        unanswered: Vec::new(),
        data_seen,
    })
}

/// Completes what earlier runs have left. Copies of the data matter only if the host's own is not usable.
fn marks(sections: &Sections<'_>, marks: RunMarks, is_usable: bool) -> RunMarks {
    let needs_copies = !is_usable && sections.get("copies").is_some();
    RunMarks {
        is_starting_server: sections.get("server_start").is_some(),
        copies: if needs_copies { marks.copies } else { Vec::new() },
        ..marks
    }
}

/// Returns each unsafe setting with its source: a file, or `systemd` or `docker` if no file has the setting.
fn unsafe_settings(sections: &Sections<'_>, has_data: bool) -> Vec<UnsafeSetting> {
    let mut found: Vec<UnsafeSetting> = Vec::new();
    for source in Source::all(sections.lines("unsafe").iter().copied()) {
        let force = without_force(&source.text).map(|_| FORCE);
        let new = without_new(&source.text).filter(|_| !has_data).map(|_| NEW);
        for name in force.into_iter().chain(new) {
            if source.is_file() || found.iter().all(|setting| setting.name != name) {
                found.push(UnsafeSetting { name: name.to_owned(), source: source.name.clone() });
            }
        }
    }
    found
}

/// Compares the midpoint of the host's two timestamps with `our_ms`, so the script's duration does not matter.
fn clock_offset_ms(sections: &Sections<'_>, our_ms: i64) -> Option<i64> {
    let [begin, end] = [sections.lines("begin"), sections.lines("end")].map(clock_ms);
    Some(i64::midpoint(begin?, end?) - our_ms)
}

/// Returns the error with which etcd exited, whether its database is damaged, and the known failures in its log.
fn failure(sections: &Sections<'_>, crash: Option<String>) -> (Option<String>, bool, Vec<LogSign>) {
    let log = sections.lines("log");
    let is_panic =
        crash.as_ref().is_some_and(|it| it.starts_with("panic: ") || it.contains(": fault"));
    let damaged = sections.get("damaged").is_some() || (is_panic && log::panics_in_database(log));
    let mut signs = log::signs(log);
    if damaged && crash.is_some() && !signs.contains(&LogSign::DiskBroken) {
        signs.push(LogSign::DiskBroken);
    }
    (crash, damaged, signs)
}

/// Builds etcd's configuration from `settings`, which may lack the WAL directory and the token of a restore.
fn config(settings: &EnvFile, sections: &Sections<'_>, tokens: &[String]) -> EtcdConfig {
    let config = settings.config();
    let restored = format!("{}-rr-", config.token);
    let marked = tokens.iter().find(|token| token.starts_with(&restored));
    EtcdConfig {
        wal_dir: sections.owned("wal").pop().unwrap_or(config.wal_dir),
        token: marked.cloned().unwrap_or(config.token),
        ..config
    }
}

/// Returns the configured quota in bytes, or 0 for a negative value, which disables the quota.
fn quota(settings: &EnvFile) -> i64 {
    let set = settings.get("ETCD_QUOTA_BACKEND_BYTES").and_then(|text| text.parse::<i64>().ok());
    match set {
        None | Some(0) => DEFAULT_QUOTA,
        Some(set) => set.max(0),
    }
}

fn deployment(lines: &[&str]) -> Option<Deployment> {
    let name = lines.first()?;
    Deployment::named(name).or_else(|| (*name == "process").then_some(Deployment::Process))
}

/// Parses `SECONDS NANOSECONDS` into milliseconds. BusyBox prints no nanoseconds, so the result may be 1 s off.
fn clock_ms(lines: &[&str]) -> Option<i64> {
    let (seconds, fraction) = lines.first()?.split_once(' ')?;
    let milliseconds = fraction.get(..3).and_then(|text| text.parse::<i64>().ok()).unwrap_or(0);
    seconds.parse::<i64>().ok()?.checked_mul(1000)?.checked_add(milliseconds)
}

fn unit(lines: &[&str]) -> (Unit, bool) {
    let property = |name| super::sections::property(lines, name).unwrap_or_default();
    let state = match (property("LoadState"), property("ActiveState")) {
        ("not-found", "inactive") => Unit::Absent,
        // The process still exists while the unit stops or reloads.
        (_, "active" | "reloading" | "refreshing" | "deactivating") => Unit::Active,
        (_, "activating") => Unit::Activating,
        (_, "failed") => Unit::Failed,
        (_, "inactive" | "maintenance") => Unit::Inactive,
        _ => Unit::Absent,
    };
    (state, property("UnitFileState").starts_with("enabled"))
}

fn running_for(lines: &[&str]) -> Option<u64> {
    lines.iter().find_map(|line| line.strip_prefix("age ")?.parse().ok())
}

fn tools(lines: &[&str]) -> Tools {
    let version = |name: &str| {
        let text = lines.iter().find_map(|line| line.strip_prefix(name)?.strip_prefix(' '))?;
        text.split_whitespace().next().map(str::to_owned)
    };
    let found = Tools {
        etcd: version("etcd"),
        etcdctl: version("etcdctl"),
        etcdutl: version("etcdutl"),
        etcdutl_path: version("at"),
        image: version("image"),
        runs: version("runs"),
        in_image: false,
    };
    if lines.contains(&"in_image") { found.with_those_of_image() } else { found }
}

/// Adds the revision of a stopped member's database, if `snapshot status` could read it.
fn with_revision(mut data: DataDir, sections: &Sections<'_>) -> DataDir {
    if let DataContent::Present { revision, .. } = &mut data.content {
        *revision =
            sections.text("database").and_then(|it| Some(snapshot_status(&it).ok()?.revision));
    }
    data
}

fn credentials(
    sections: &Sections<'_>,
    name: &str,
    clock_offset_ms: Option<i64>,
) -> Option<Credentials> {
    let [ca_path, certificate_path, key_path] = sections.get(name)? else { return None };
    let text = |part: &str| sections.text(&format!("{name}_{part}"));
    Some(Credentials {
        ca_path: (*ca_path).to_owned(),
        certificate_path: (*certificate_path).to_owned(),
        key_path: (*key_path).to_owned(),
        ca: text("ca")?,
        certificate: text("certificate")?,
        key: Secret::new(text("key")?),
        clock_offset_ms: clock_offset_ms.unwrap_or(0),
    })
}
