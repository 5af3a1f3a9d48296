//! Combines what the readers find of etcd on one host, before any member has been queried.

use crate::collector::{Answers, Asked, Collector, FrameError, Pending};
use crate::member::credentials::{self, Credentials};
use crate::member::files::{EtcdFiles, Inspected};
use crate::member::tools::{self, Binaries};
use crate::member::{self, State, log};
use crate::node::processes;
use crate::{layout, peer_port};
use rrecover_ssh::TransportError;
use rrecover_state::env_file::EnvFile;
use rrecover_state::layout::Layout;
use rrecover_state::paths::EtcdPaths;
use rrecover_state::status::{
    DataContent, DataDir, EtcdConfig, EtcdHost, LogFacts, LogSign, PeerFacts, StoredFacts,
};

/// What a host shows of etcd.
#[derive(Debug, Default)]
pub(super) struct Look {
    pub(super) etcd: EtcdHost,
    pub(super) clock_offset_ms: Option<i64>,
    /// The credentials for etcd's client port; `None` if the host has no usable client certificate.
    pub(super) credentials: Option<Credentials>,
    /// The member's peer certificate, and the CA with which it verifies its peers.
    pub(super) peer_credentials: Option<Credentials>,
    /// The directory that is searched first for etcd's binaries; empty if it is not known.
    pub(super) programs: String,
    /// The configured space quota, in bytes; 0 if unknown.
    pub(super) quota: i64,
    /// See [`EnvFile::unadvertised_local_url`].
    pub(super) local_url: Option<String>,
    /// The names of the requests that timed out.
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
    #[error("{}", crate::observe::too_slow(.0))]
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

/// What can be read of a member without touching its data directory, whose disk may hang.
#[derive(Default)]
struct Service {
    state: State,
    running_for: Option<u64>,
    binaries: Binaries,
    ca_key: Option<String>,
    log: LogFacts,
    /// Whether etcd has crashed in the library that reads its database.
    has_panicked_in_database: bool,
}

impl Service {
    fn read(
        host: &Answers,
        layout: &Layout,
        declared: &EtcdPaths,
        binaries: Asked<Binaries>,
    ) -> Asked<Self> {
        let etcd = &layout.installation;
        let (lines, slow_disk) = (log::last_lines(host, etcd), log::slow_disk(host, etcd));
        let (ca_key, state) = (credentials::ca_key(host, layout), member::state(host, etcd)?);
        let age = state.pid.map_or(Ok(None), |it| processes::age(host, it));
        let crash =
            member::crash(host, etcd, &layout.kubernetes_or(declared), state)?.map(|it| it.error);
        let is_panic =
            crash.as_ref().is_some_and(|it| it.starts_with("panic: ") || it.contains(": fault"));
        let (lines, [slow_disk, slow_disk_now]) = (lines?, slow_disk?);
        Ok(Self {
            state,
            running_for: age?.and_then(|it| it.try_into().ok()),
            binaries: binaries?,
            ca_key: ca_key?,
            has_panicked_in_database: is_panic && log::panics_in_database(&lines),
            log: LogFacts {
                crash,
                signs: log::signs(&lines),
                slow_disk,
                slow_disk_now,
                served_other_data: false,
            },
        })
    }
}

/// Returns the credentials for etcd's client port, and those for its peer port.
fn both_credentials(host: &Answers, layout: &Layout) -> Asked<[Option<Credentials>; 2]> {
    let etcd = &layout.installation;
    let [client, peer] = [&etcd.clients[..], &[credentials::of_peer(etcd)]]
        .map(|it| credentials::first_usable(host, it));
    Ok([client?, peer?])
}

impl Look {
    /// Reads all of it. `declared` are the inventory's paths.
    pub(super) fn read(host: &Answers, declared: &EtcdPaths) -> Asked<Self> {
        let Ok(layout) = host.as_last_time("etcd", || layout::read(host, declared)) else {
            host.guess(|| {
                Self::with_layout(
                    host,
                    layout::likely(host, declared).unwrap_or_else(|_| Layout::declared(declared)),
                    declared,
                )
            });
            return Err(Pending);
        };
        Self::with_layout(host, layout, declared)
    }

    fn with_layout(host: &Answers, layout: Layout, declared: &EtcdPaths) -> Asked<Self> {
        let (credentials, binaries) =
            (both_credentials(host, &layout), tools::read(host, &layout, declared));
        let reader = binaries.as_ref().map(|it| it.reader.as_deref()).map_err(|it| *it);
        let state = member::state(host, &layout.installation);
        let inspected = EtcdFiles { host, layout: &layout, declared }.inspect(state, reader);
        let service = Service::read(host, &layout, declared, binaries)?;
        Ok(Self::of(layout, credentials?, service, inspected?))
    }

    /// Reads what it can on a host where the requests that are named in `late` have timed out, so that the member can
    /// still be queried.
    pub(super) async fn partial(
        collector: &mut Collector<'_>,
        declared: &EtcdPaths,
        late: Vec<String>,
    ) -> Result<Self, LookError> {
        let from_inventory =
            |host: &Answers| layout::installed(host, Layout::declared(declared), declared);
        let layout = match collector.read(|host| layout::read(host, declared)).await {
            Err(LookError::Unanswered(_)) => collector.read(from_inventory).await?,
            found => found?,
        };
        let credentials = collector.read(|host| both_credentials(host, &layout)).await?;
        let service = |host: &Answers| {
            Service::read(host, &layout, declared, tools::read(host, &layout, declared))
        };
        let service = match collector.read(service).await {
            Err(LookError::Unanswered(_)) => Service::default(),
            found => found?,
        };
        Ok(Self {
            unanswered: late,
            ..Self::of(layout, credentials, service, Inspected::default())
        })
    }

    fn of(
        layout: Layout,
        [credentials, peer_credentials]: [Option<Credentials>; 2],
        service: Service,
        mut inspected: Inspected,
    ) -> Self {
        let (installation, mut log) = (&layout.installation, service.log);
        let database_damaged = inspected.is_damaged || service.has_panicked_in_database;
        if database_damaged && log.crash.is_some() && !log.signs.contains(&LogSign::DiskBroken) {
            log.signs.push(LogSign::DiskBroken);
        }
        let config = installation.settings.as_ref().map(|it| config(it, &inspected));
        let data_seen = inspected.data.is_some();
        let data = inspected
            .data
            .unwrap_or_else(|| DataDir { path: layout.data_dir.clone(), ..DataDir::default() });
        // Copies of the data matter only if the host's own is not usable.
        if matches!(data.content, DataContent::Present { .. })
            && !database_damaged
            && !log.signs.contains(&LogSign::DiskBroken)
        {
            inspected.marks.copies.clear();
        }
        let quota = installation.settings.as_ref().map_or(0, quota);
        let local_url = installation.settings.as_ref().and_then(EnvFile::unadvertised_local_url);
        let etcd = EtcdHost {
            deployment: installation.deployment,
            manifest: installation.is_pod.then(|| installation.manifest.clone()),
            distribution: installation.distribution.map(|it| it.name().to_owned()),
            unit: service.state.unit,
            enabled: service.state.is_enabled,
            running_for: service.running_for,
            facts: inspected.facts,
            config,
            data,
            tools: service.binaries.tools,
            has_ca_key: service.ca_key.is_some(),
            certificates: inspected.certificates,
            unsafe_settings: inspected.unsafe_settings,
            log: LogFacts { served_other_data: inspected.served_other_data, ..log },
            stored: StoredFacts { database_damaged, ..StoredFacts::default() },
            marks: inspected.marks,
            peers: PeerFacts {
                key_matches: peer_credentials
                    .as_ref()
                    .is_some_and(|it| peer_port::client(it).is_ok()),
                ..PeerFacts::default()
            },
            layout: Some(Box::new(Layout { ca_key: service.ca_key, ..layout })),
            ..EtcdHost::default()
        };
        let programs = service.binaries.directory;
        Self {
            etcd,
            credentials,
            peer_credentials,
            programs,
            quota,
            local_url,
            data_seen,
            ..Self::default()
        }
    }

    /// Records how far the host's clock is ahead. Certificates are verified by that clock.
    pub(super) fn with_clock(mut self, clock_offset_ms: Option<i64>) -> Self {
        for credentials in self.credentials.iter_mut().chain(&mut self.peer_credentials) {
            credentials.clock_offset_ms = clock_offset_ms.unwrap_or(0);
        }
        Self { clock_offset_ms, ..self }
    }
}

/// Builds etcd's configuration from `settings`, which may lack the WAL directory and the token of a restore.
fn config(settings: &EnvFile, inspected: &Inspected) -> EtcdConfig {
    let config = settings.config();
    let restored = format!("{}-rr-", config.token);
    let marked = inspected.tokens.iter().find(|token| token.starts_with(&restored));
    EtcdConfig {
        wal_dir: inspected.wal.clone().unwrap_or(config.wal_dir),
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
