//! Probes etcd on one host: finds etcd's unit and paths (the layout), then runs one script that inspects them.

use super::collector::Collector;
use super::crash::{self, ETCD_EXIT};
use super::credentials::Credentials;
use super::etcd_files::{EtcdFiles, Inspected};
use super::layout::configuration;
use super::node::system::file_system;
use super::sections::{FrameError, Sections};
use super::{CANDIDATES, ProbeHost, ProbeLimits, history, log, peer_port, script};
use crate::etcd_json::snapshot_status;
use indexmap::IndexMap;
use rrecover_base::redact::Secret;
use rrecover_shell::variables;
use rrecover_ssh::{Connection, RunAs, TransportError};
use rrecover_state::env_file::EnvFile;
use rrecover_state::layout::Layout;
use rrecover_state::paths::Deployment;
use rrecover_state::status::LogFacts;
use rrecover_state::status::PeerFacts;
use rrecover_state::status::RunMarks;
use rrecover_state::status::StoredFacts;
use rrecover_state::status::{
    DataContent, DataDir, EtcdConfig, EtcdHost, Leftover, LeftoverKind, LogSign, SalvageMarks,
    Tools, Unit, beside_data,
};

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
        &variables(&[
            ("data", &*layout.data_dir),
            ("pending", SalvageMarks::PENDING),
            ("report", SalvageMarks::REPORT),
        ]),
        &left_places(),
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
    let files = EtcdFiles::found(&sections, &layout);
    let inspected = match early {
        Ok(_) if late.is_empty() => collector.read(|host| files.inspect(host)).await,
        early => early,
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

/// Returns shell functions that print the paths where earlier runs may have left data. They cover paths both next to
/// and inside the data directory, because a disk may have been mounted or unmounted there since the run.
fn left_places() -> String {
    let of = |kind: LeftoverKind| {
        let place = |mount_point| beside_data("\"$directory\"", mount_point, kind.word(), "*");
        format!("left_{}() {{ printf '%s\\n' {} {}; }}\n", kind.word(), place(false), place(true))
    };
    of(LeftoverKind::Aside) + &of(LeftoverKind::Restored)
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
    let data = data(sections.lines("data"), revision(&sections), data_dir);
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
        config: settings.as_ref().map(|settings| config(settings, &sections)),
        data,
        tools: tools(sections.lines("tools")),
        has_ca_key: sections.get("ca_key").is_some(),
        certificates: inspected.certificates,
        unsafe_settings: history::unsafe_settings(&sections),
        log: LogFacts {
            crash,
            signs: log_signs,
            served_other_data: inspected.served_other_data,
            slow_disk: log::slow_disk(&sections.lines("slow").concat()),
        },
        stored: StoredFacts { database_damaged, ..StoredFacts::default() },
        marks: marks(&sections, is_usable),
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
        data_seen: sections.get("data").is_some(),
    })
}

/// Parses what earlier runs have left. Copies of the data matter only if the host's own is not usable.
fn marks(sections: &Sections<'_>, is_usable: bool) -> RunMarks {
    RunMarks {
        salvage_marks: history::salvage_marks(sections),
        leftovers: leftovers(sections.lines("leftovers")),
        restored: history::restored(sections.lines("restored")),
        undone_by: sections.lines("undone").first().map(|run| (*run).to_owned()),
        recovered_by: recovered_by(sections.lines("joined")),
        locked: sections.get("locked").is_some(),
        told_operator: sections.get("told").is_some(),
        is_starting_server: sections.get("server_start").is_some(),
        moved: moved(sections.lines("moved")),
        copies: if is_usable { Vec::new() } else { history::copies(sections.lines("copies")) },
        last_run: history::last_run(sections),
    }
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

/// Parses the host address changes that a run recorded, as lines of `OLD_ADDRESS NEW_ADDRESS`.
fn moved(lines: &[&str]) -> IndexMap<String, String> {
    let pairs = lines.iter().filter_map(|line| line.split_once(' '));
    pairs.map(|(old, new)| (old.to_owned(), new.to_owned())).collect()
}

/// Builds etcd's configuration from `settings`. Adds the WAL directory, because `settings` may not contain it.
fn config(settings: &EnvFile, sections: &Sections<'_>) -> EtcdConfig {
    let config = settings.config();
    let restored = format!("{}-rr-", config.token);
    let marked = sections.lines("tokens").iter().find(|token| token.starts_with(&restored));
    EtcdConfig {
        wal_dir: wal_dir(sections.lines("data")).map_or(config.wal_dir, str::to_owned),
        token: marked.map_or(config.token, ToString::to_string),
        ..config
    }
}

fn wal_dir<'a>(data: &[&'a str]) -> Option<&'a str> {
    data.iter().find_map(|line| line.strip_prefix("wal_dir "))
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

/// Returns the revision of a stopped member's database; `None` if `snapshot status` could not read the database.
fn revision(sections: &Sections<'_>) -> Option<i64> {
    snapshot_status(&sections.text("database")?).ok().map(|status| status.revision)
}

/// Returns the ID of the run that joined this member. The marker file `joined` has the format `RUN PEER_URL`.
fn recovered_by(lines: &[&str]) -> Option<String> {
    lines.first()?.split_whitespace().next().map(str::to_owned)
}

fn data(lines: &[&str], revision: Option<i64>, path: &str) -> DataDir {
    let value = |name: &str| lines.iter().find_map(|line| line.strip_prefix(name));
    let mount = mount(lines, value("real ").unwrap_or(path));
    let (size_bytes, free_bytes) =
        value("df ").and_then(file_system).map_or_default(|it| (it.size_bytes, it.free_bytes));
    DataDir {
        path: path.to_owned(),
        target: value("link ").map(str::to_owned),
        content: content(lines, value("db "), value("unreadable "), revision),
        mount_point: mount.is_some_and(|mount| value("real ") == Some(mount.point)),
        read_only: mount.is_some_and(|mount| mount.read_only),
        free_bytes,
        size_bytes,
    }
}

fn content(
    lines: &[&str],
    db: Option<&str>,
    unreadable: Option<&str>,
    revision: Option<i64>,
) -> DataContent {
    let damaged = |reason: &str| DataContent::Damaged { reason: reason.to_owned() };
    if let Some(reason) = unreadable {
        return damaged(&format!("the data directory cannot be read: {reason}"));
    }
    let has = |line: &str| lines.contains(&line);
    match (has("directory"), has("member"), db.map(str::parse::<u64>), has("wal")) {
        (false, ..) => DataContent::Missing,
        (true, false, None, _) => DataContent::Empty,
        (true, _, Some(Ok(0) | Err(_)), _) => damaged("`member/snap/db` is empty"),
        (true, _, Some(Ok(db_bytes)), true) => DataContent::Present { db_bytes, revision },
        (true, _, Some(_), false) => {
            damaged(&format!("`{}` has no WAL file", wal_dir(lines).unwrap_or("member/wal")))
        }
        (true, true, None, _) => damaged("`member/snap/db` is missing"),
    }
}

/// A line of `/proc/self/mountinfo`.
#[derive(Clone, Copy)]
struct Mount<'a> {
    point: &'a str,
    read_only: bool,
}

/// Returns the mount that contains `path`. The longest mount point wins; if several are equal, the last one wins.
fn mount<'a>(lines: &[&'a str], path: &str) -> Option<Mount<'a>> {
    lines
        .iter()
        .filter_map(|line| {
            let mut fields = line.strip_prefix("mount ")?.split(' ');
            let (point, options) = (fields.next()?, fields.next()?);
            let of_file_system = fields.skip_while(|field| *field != "-").nth(3);
            let is_read_only = |options: &str| options.split(',').any(|option| option == "ro");
            let read_only = is_read_only(options) || of_file_system.is_some_and(is_read_only);
            Some(Mount { point, read_only })
        })
        .filter(|mount| path.starts_with(mount.point))
        .max_by_key(|mount| mount.point.len())
}

/// Parses the directories that earlier runs left (`KIND SECONDS PATH`), oldest first. Each path ends with a run ID.
fn leftovers(lines: &[&str]) -> Vec<Leftover> {
    let mut found: Vec<(i64, Leftover)> = lines
        .iter()
        .filter_map(|line| {
            let (kind, rest) = line.split_once(' ')?;
            let (seconds, path) = rest.split_once(' ')?;
            let name = path.rsplit('/').next()?;
            let kind = match kind {
                "aside" => LeftoverKind::Aside,
                "restored" => LeftoverKind::Restored,
                _ => return None,
            };
            let run = name.rsplit_once(&format!("{}-", kind.word()))?.1.to_owned();
            Some((seconds.parse().ok()?, Leftover { path: path.to_owned(), kind, run }))
        })
        .collect();
    found.sort_by(|(a, left), (b, right)| (a, &left.path).cmp(&(b, &right.path)));
    found.into_iter().map(|(_, leftover)| leftover).collect()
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
