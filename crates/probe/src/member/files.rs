//! Inspects etcd's data, its certificates, the marks of earlier runs, and the systemd unit that runs it.

use super::{State, settings, unsafe_settings};
use crate::collector::{Answers, Asked, Run, all};
use crate::data_dir::DataPaths;
use crate::etcd_json::snapshot_status;
use crate::node::inputs::{Inputs, paths_in};
use crate::node::{service, system};
use crate::server::ServerLayout;
use crate::{certificates, marks};
use indexmap::IndexSet;
use regex::regex;
use rrecover_state::env_file::EnvFile;
use rrecover_state::kube::facts::NodeFacts;
use rrecover_state::kube::status::Certificate;
use rrecover_state::layout::{Installation, Layout};
use rrecover_state::paths::{Deployment, EtcdPaths};
use rrecover_state::status::{DataContent, DataDir, RunMarks, Unit, UnsafeSetting};

/// The settings that name the certificates of a member and its CAs.
const CERTIFICATES: [&str; 4] =
    ["ETCD_CERT_FILE", "ETCD_PEER_CERT_FILE", "ETCD_TRUSTED_CA_FILE", "ETCD_PEER_TRUSTED_CA_FILE"];

/// The lock of the script that resets or starts a server.
const SERVER_LOCK: &str = "/run/rrecover-server.lock";

/// Says what to inspect.
#[derive(Clone, Copy)]
pub(crate) struct EtcdFiles<'a> {
    pub(crate) host: &'a Answers,
    pub(crate) layout: &'a Layout,
    pub(crate) declared: &'a EtcdPaths,
}

/// The results.
#[derive(Debug, Default)]
pub(crate) struct Inspected {
    /// `None` if it was not inspected in time.
    pub(crate) data: Option<DataDir>,
    /// The directory of the write-ahead log, if it has one of its own.
    pub(crate) wal: Option<String>,
    /// Whether etcd's tools have found the database damaged.
    pub(crate) is_damaged: bool,
    pub(crate) marks: RunMarks,
    /// The cluster tokens of restores.
    pub(crate) tokens: Vec<String>,
    pub(crate) certificates: Vec<Certificate>,
    pub(crate) unsafe_settings: Vec<UnsafeSetting>,
    /// What may keep the unit from starting, or from serving.
    pub(crate) facts: Box<NodeFacts>,
    /// Whether etcd served clients on this host before its present data was created.
    pub(crate) served_other_data: bool,
}

impl EtcdFiles<'_> {
    fn etcd(&self) -> &Installation {
        &self.layout.installation
    }

    /// Reads all of it. `reader` is the binary that reads a database file.
    pub(crate) fn inspect(
        &self,
        state: Asked<State>,
        reader: Asked<Option<&str>>,
    ) -> Asked<Inspected> {
        let (Self { host, layout, .. }, etcd) = (*self, self.etcd());
        let paths: IndexSet<String> = CERTIFICATES.iter().map(|it| etcd.file(it)).collect();
        let certificates = all(paths.iter().map(|it| certificates::in_files(host, it)));
        let wal = settings::wal_dir(host, layout, state.map_or(None, |it| it.pid));
        let data_paths = DataPaths {
            directory: layout.data_dir.clone(),
            wal: wal.clone().unwrap_or_else(|_| layout.wal_dir.clone()),
            is_wal_in_container: (etcd.is_pod || !etcd.image.is_empty())
                && layout.wal_dir.is_none(),
        };
        let (data, tokens) = (data_paths.read(host), marks::tokens(host));
        // Until a link is known, the marks are asked for as if there were none.
        let target = data_paths.target(host).unwrap_or_default();
        let (marks, database) =
            (self.marks(target.unwrap_or(&layout.data_dir), state), self.database(reader));
        let sources = unsafe_settings::unsafe_candidates(host, layout);
        let is_unit =
            etcd.distribution.is_none() && etcd.deployment.is_none_or(|it| it == Deployment::Host);
        let of_unit = if is_unit { self.of_unit(&layout.unit)? } else { Inspected::default() };
        let ((mut data, has_member), (read, is_damaged)) = (data?, database?);
        if let DataContent::Present { revision, .. } = &mut data.content {
            *revision = read;
        }
        Ok(Inspected {
            data: Some(data),
            wal: wal?,
            is_damaged,
            marks: marks?,
            tokens: tokens?,
            certificates: certificates?.concat(),
            unsafe_settings: unsafe_settings::among(&sources?, has_member),
            ..of_unit
        })
    }

    fn database_path(&self) -> String {
        format!("{}/member/snap/db", self.layout.data_dir)
    }

    /// Returns the revision of a database that no etcd has open, and whether it is damaged. The tools open it read-only,
    /// but wait indefinitely for its lock and read the whole file. If that times out, the revision stays unknown.
    fn database(&self, reader: Asked<Option<&str>>) -> Asked<(Option<i64>, bool)> {
        let (host, path) = (self.host, self.database_path());
        let Some(status) = host.status(&path)?.filter(|it| it.size > 0) else {
            return Ok((None, false));
        };
        let inode = status.id.rsplit(':').next().unwrap_or_default();
        if host.contains(&["-F", &format!(":{inode} ")], "/proc/locks")? {
            return Ok((None, false));
        }
        let Some(reader) = reader? else { return Ok((None, false)) };
        let output = host
            .run(Run::of(reader).with(["snapshot", "status", &path, "-w", "json"]).with_errors())?;
        let damage = regex!(
            "^(panic|fatal error: fault)|integrity check failed|invalid database|checksum error"
        );
        let status =
            output.lines.iter().find(|it| output.has_succeeded && it.starts_with(r#"{"hash""#));
        let is_damaged = !output.has_succeeded && output.lines.iter().any(|it| damage.is_match(it));
        Ok((status.and_then(|it| Some(snapshot_status(it).ok()?.revision)), is_damaged))
    }

    /// Returns what earlier runs have left for the data in `directory`, which is no link.
    fn marks(&self, directory: &str, state: Asked<State>) -> Asked<RunMarks> {
        let (host, etcd) = (self.host, self.etcd());
        let (marks, has_database) = (
            marks::read(host, &etcd.instance, directory),
            host.passes("-s", &self.database_path()),
        );
        let (is_starting_server, left_behind) =
            (self.is_starting_server(state), crate::left_behind::read(host, directory));
        // A database that exists may be unusable too, so copies are listed unless etcd has started.
        let copies = if state?.pid.is_none() || state?.unit == Unit::Activating || !has_database? {
            let server = ServerLayout::read(
                host,
                if etcd.is(Deployment::Embedded) { &etcd.unit } else { "" },
            )?;
            let snapshots = Some(&*server.snapshots).filter(|it| !it.is_empty());
            marks::copies(
                host,
                directory,
                snapshots,
                &self.layout.kubernetes_or(self.declared).config_dir,
            )?
        } else {
            Vec::new()
        };
        let (is_starting_server, left_behind) = (is_starting_server?, left_behind?);
        Ok(RunMarks { is_starting_server, copies, left_behind, ..marks? })
    }

    fn is_starting_server(&self, state: Asked<State>) -> Asked<bool> {
        let host = self.host;
        if !host.passes("-r", SERVER_LOCK)? {
            return Ok(false);
        }
        // A reset is systemd's job, and continues even if the script that holds the lock is killed.
        let drop_in = format!("/run/systemd/system/{}.service.d/rrecover.conf", self.etcd().unit);
        let resets = host.contains(&["-Fe", "--cluster-reset"], &drop_in);
        let is_free = host.run(Run::new("flock -sn").with([SERVER_LOCK, "true"]))?.has_succeeded;
        Ok(!is_free || (state?.unit == Unit::Activating && resets?))
    }

    /// Returns the files that the settings name, if they are paths of the host.
    fn named_files(&self) -> Vec<String> {
        let settings = self.etcd().settings.as_ref().filter(|_| self.etcd().own_image().is_empty());
        let files = settings
            .map_or_default(EnvFile::pairs)
            .into_iter()
            .filter(|it| it.0.ends_with("_FILE"));
        files.flat_map(|(_, value)| Vec::from_iter(paths_in(&value))).collect()
    }

    fn of_unit(&self, unit: &str) -> Asked<Inspected> {
        let host = self.host;
        let (system, served_other_data) = (system::read(host), self.served_other_data(unit));
        let listeners =
            if host.unit(unit)?.is_active() { Ok(Vec::new()) } else { system::listeners(host) };
        let mut files = service::files(host, unit)?;
        if !files.needs.is_empty() {
            files.needs.extend(self.named_files());
        }
        let inputs = Inputs { services: vec![&files], ..Inputs::default() }.inspect(host);
        let etcd = service::with_state(host, unit, files)?;
        let mut facts =
            Box::new(NodeFacts { etcd, system: system?, inputs: inputs?, ..NodeFacts::default() });
        facts.system.listeners = listeners?;
        Ok(Inspected { facts, served_other_data: served_other_data?, ..Inspected::default() })
    }

    fn served_other_data(&self, unit: &str) -> Asked<bool> {
        let host = self.host;
        let Some(born) =
            host.status(&format!("{}/member", self.layout.data_dir))?.and_then(|it| it.born)
        else {
            return Ok(false);
        };
        let search =
            Run::new("journalctl -q -n 1 -o cat").with(["-u", unit, "-U", &format!("@{born}")]);
        Ok(!host
            .run(search.with(["-g", "ready to serve client requests"]).required())?
            .lines
            .is_empty())
    }
}
