//! Inspects etcd's data, its certificates, the marks of earlier runs, and the systemd unit that runs it.

use crate::collector::{Answers, Asked, Run, all};
use crate::data_dir::DataPaths;
use crate::node::inputs::{Inputs, paths_in};
use crate::node::{service, system};
use crate::sections::{Sections, value};
use crate::{certificates, marks};
use indexmap::IndexSet;
use rrecover_state::env_file::EnvFile;
use rrecover_state::kube::facts::NodeFacts;
use rrecover_state::kube::status::Certificate;
use rrecover_state::layout::{KubeLayout, Layout};
use rrecover_state::paths::{Deployment, EtcdPaths};
use rrecover_state::status::{DataDir, RunMarks};

/// The settings that name the certificates of a member and its CAs.
const CERTIFICATES: [&str; 4] =
    ["ETCD_CERT_FILE", "ETCD_PEER_CERT_FILE", "ETCD_TRUSTED_CA_FILE", "ETCD_PEER_TRUSTED_CA_FILE"];

/// Says what to inspect.
pub(super) struct EtcdFiles {
    certificates: IndexSet<String>,
    /// The unit, unless something else runs etcd.
    unit: Option<String>,
    /// The files that the settings name, if they are paths of the host.
    needs: Vec<String>,
    data: DataPaths,
    /// The unit as the inventory has it, which marks are named after.
    instance: String,
    /// The directory of a server's own snapshots, if it is needed.
    snapshots: Option<String>,
    /// The directory of Kubernetes' configuration.
    config_dir: String,
}

/// The results.
#[derive(Debug, Default)]
pub(super) struct Inspected {
    /// The data directory, without the revision; `None` if it was not inspected in time.
    pub(super) data: Option<DataDir>,
    /// Whether it has any of a member's files.
    pub(super) has_member: bool,
    pub(super) marks: RunMarks,
    /// The cluster tokens of restores.
    pub(super) tokens: Vec<String>,
    pub(super) certificates: Vec<Certificate>,
    /// The error with which etcd has exited. It is read on its own, so that it is known even if the rest hangs.
    pub(super) crash: Option<String>,
    /// What may keep the unit from starting, or from serving.
    pub(super) facts: Box<NodeFacts>,
    /// Whether etcd served clients on this host before its present data was created.
    pub(super) served_other_data: bool,
}

/// Returns the paths in the settings that name a file.
fn named_files<'a>(settings: impl Iterator<Item = (&'a str, String)>) -> Vec<String> {
    let files = settings.filter(|(key, _)| key.starts_with("ETCD_") && key.ends_with("_FILE"));
    files.flat_map(|(_, value)| Vec::from_iter(paths_in(&value))).collect()
}

impl EtcdFiles {
    /// Returns what `host.sh` will probably find, so that it can be fetched while that script runs.
    pub(super) fn expected(layout: &Layout, declared: &EtcdPaths) -> Self {
        let mut settings = layout.pod_settings();
        settings.extend(layout.settings.iter().map(|(key, it)| (key.clone(), it.value.clone())));
        let is_unit =
            layout.pod().is_none() && declared.deployment.is_none_or(|it| it == Deployment::Host);
        Self {
            certificates: CERTIFICATES.iter().filter_map(|it| settings.get(*it).cloned()).collect(),
            unit: is_unit.then(|| layout.unit.clone()),
            needs: named_files(settings.iter().map(|(key, value)| (&**key, value.clone()))),
            data: DataPaths {
                directory: layout.data_dir.clone(),
                wal: layout.wal_dir.clone(),
                is_wal_in_container: false,
            },
            instance: declared.unit.clone(),
            snapshots: None,
            config_dir: layout.kubernetes.as_ref().map_or_else(
                || KubeLayout::from(declared).config_dir.value,
                |it| it.config_dir.to_string(),
            ),
        }
    }

    /// Corrects this with what `host.sh` has found.
    pub(super) fn found(self, sections: &Sections<'_>, layout: &Layout) -> Self {
        let is_in_docker = value(sections.lines("tools"), "image").is_some();
        let settings =
            EnvFile::parse(&sections.text("config").filter(|_| !is_in_docker).unwrap_or_default());
        let settings =
            settings.keys().into_iter().filter_map(|key| Some((key, settings.get(key)?)));
        Self {
            certificates: sections.owned("certificates").into_iter().collect(),
            unit: matches!(sections.lines("deployment"), [] | ["host", ""])
                .then(|| layout.unit.clone()),
            needs: named_files(settings),
            data: DataPaths {
                wal: sections.owned("wal").pop(),
                is_wal_in_container: sections.get("wal_in_container").is_some(),
                ..self.data
            },
            instance: sections.owned("instance").pop().unwrap_or(self.instance),
            snapshots: sections.owned("copies").pop().filter(|it| !it.is_empty()),
            ..self
        }
    }

    /// Reads all of it.
    pub(super) fn inspect(&self, host: &Answers) -> Asked<Inspected> {
        let certificates = all(self.certificates.iter().map(|it| certificates::in_files(host, it)));
        let (data, tokens) = (self.data.read(host), marks::tokens(host));
        // Until a link is known, the marks are asked for as if there were none.
        let target = self.data.target(host);
        let directory = target.unwrap_or_default().unwrap_or(&self.data.directory);
        let marks = marks::read(host, &self.instance, directory);
        let copies = marks::copies(host, directory, self.snapshots.as_deref(), &self.config_dir);
        let of_unit =
            self.unit.as_ref().map_or(Ok(Inspected::default()), |it| self.of_unit(host, it))?;
        let (data, has_member) = data?;
        Ok(Inspected {
            data: Some(data),
            has_member,
            marks: RunMarks { copies: copies?, ..marks? },
            tokens: tokens?,
            certificates: certificates?.concat(),
            ..of_unit
        })
    }

    fn of_unit(&self, host: &Answers, unit: &str) -> Asked<Inspected> {
        let (system, served_other_data) = (system::read(host), self.served_other_data(host, unit));
        let listeners =
            if host.unit(unit)?.is_active() { Ok(Vec::new()) } else { system::listeners(host) };
        let mut files = service::files(host, unit)?;
        if !files.needs.is_empty() {
            files.needs.extend_from_slice(&self.needs);
        }
        let inputs = Inputs { services: vec![&files], ..Inputs::default() }.inspect(host);
        let etcd = service::with_state(host, unit, files)?;
        let mut facts =
            Box::new(NodeFacts { etcd, system: system?, inputs: inputs?, ..NodeFacts::default() });
        facts.system.listeners = listeners?;
        Ok(Inspected { facts, served_other_data: served_other_data?, ..Inspected::default() })
    }

    fn served_other_data(&self, host: &Answers, unit: &str) -> Asked<bool> {
        let Some(born) =
            host.status(&format!("{}/member", self.data.directory))?.and_then(|it| it.born)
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
