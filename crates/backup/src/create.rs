//! Creates a backup: decides what to save from each host, and records the parts that are missing.

use super::console::{Console, Transfer};
use super::images::Export;
use super::manifest::WITH_SQLITE;
use super::{Archive, BackupError, Content, Host, Manifest, Missing, Part, SavedHost, VERSION};
use bytes::Bytes;
use clap::ValueEnum;
use rrecover_base::error::Failure;
use rrecover_model::decision::WantedCluster;
use rrecover_model::distribution::Distribution;
use rrecover_model::paths::Deployment;
use rrecover_model::status::{ClusterStatus, HostStatus, Unit};
use rrecover_model::url;
use rrecover_probe::ProbeHost;
use rrecover_ssh::Pool;
use std::fmt::Display;
use tokio::sync::mpsc::Sender;

/// What a backup can hold.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Tag {
    /// A snapshot of etcd's data.
    Etcd,
    /// Certificates, manifests, configuration and package lists of etcd hosts and control planes.
    ControlPlane,
    /// Binaries and container images, to rebuild a control plane without the internet.
    Programs,
    /// Configuration and package lists of worker nodes.
    Nodes,
}

/// Creates one backup from the hosts of a cluster.
pub struct BackupCreator<'a> {
    pub archive: Archive<'a>,
    pub pool: &'a Pool,
    pub hosts: Vec<ProbeHost>,
    pub status: &'a ClusterStatus,
    pub console: &'a dyn Console,
}

impl BackupCreator<'_> {
    /// Saves what is asked for. Only etcd's data has to come; what else did not is in the manifest.
    pub async fn take(&self, tags: &[Tag], wanted: &WantedCluster) -> Result<Manifest, Failure> {
        let mut manifest = self.begun(wanted);
        if tags.contains(&Tag::Etcd) {
            self.must_have_objects(wanted)?;
        }
        // First, since without it there is no use in the rest.
        if let Some((host, datastore)) =
            self.status.other_datastore().filter(|_| tags.contains(&Tag::Etcd))
        {
            manifest.parts.extend(self.sqlite(host, datastore).await?);
            (manifest.version, manifest.taken_at) =
                (WITH_SQLITE, jiff::Timestamp::now().to_string());
        } else if tags.contains(&Tag::Etcd) {
            let (source, part) = self.etcd().await?;
            manifest.taken_at = jiff::Timestamp::now().to_string();
            let saved = self.hosts.iter().find(|host| host.name == source.host);
            manifest.etcd = Some(source);
            manifest.parts.push(part);
            if let Some(host) = saved {
                self.host(host, Content::EtcdV2, &mut manifest).await?;
                if self.snapshot_script(&host.name).is_some() && !tags.contains(&Tag::ControlPlane)
                {
                    self.host(host, Content::Files, &mut manifest).await?;
                }
            }
        }
        let is_control_plane = |host: &ProbeHost| {
            let mut nodes = wanted.nodes.iter().chain(&wanted.others);
            host.etcd || nodes.any(|node| node.control_plane && node.host == host.name)
        };
        for host in &self.hosts {
            let tag = if is_control_plane(host) { Tag::ControlPlane } else { Tag::Nodes };
            if tags.contains(&tag) {
                for content in [Content::Files, Content::Packages, Content::Containers] {
                    self.host(host, content, &mut manifest).await?;
                }
            }
        }
        if tags.contains(&Tag::Programs) {
            self.programs(wanted, &mut manifest).await?;
        }
        Ok(manifest)
    }

    fn begun(&self, wanted: &WantedCluster) -> Manifest {
        Manifest {
            version: VERSION,
            id: self.archive.id.to_owned(),
            cluster: self.archive.store.cluster().to_owned(),
            taken_at: self.status.observed_at.clone(),
            tool: env!("CARGO_PKG_VERSION").to_owned(),
            cluster_uid: self.status.cluster_uid(),
            hosts: self.hosts.iter().map(|host| saved_host(&host.name, wanted)).collect(),
            etcd: None,
            parts: Vec::new(),
            missing: Vec::new(),
        }
    }

    /// Saves the programs and images of one control plane, and the programs of one host of etcd where that
    /// has hosts of its own. All others are like them.
    async fn programs(
        &self,
        wanted: &WantedCluster,
        manifest: &mut Manifest,
    ) -> Result<(), BackupError> {
        let kube = |host: &ProbeHost| self.status.hosts.get(&host.name).and_then(HostStatus::kube);
        let is_control_plane = |host: &&ProbeHost| {
            kube(host).is_some_and(|kube| {
                kube.kubelet == Unit::Active && kube.manifests.contains_key("kube-apiserver")
            })
        };
        // Only a host that holds the virtual address has the binaries for that.
        let lacks_address = |host: &&ProbeHost| {
            kube(host).is_none_or(|it| it.facts.endpoint.virtual_addresses.is_empty())
        };
        let plane = self.hosts.iter().filter(is_control_plane).min_by_key(lacks_address);
        if let Some(plane) = plane {
            self.host(plane, Content::Programs, manifest).await?;
            let saved = self.images(plane, manifest).await;
            self.tolerate(&plane.name, saved, manifest)?;
        }
        // Control planes that the distribution installs as services have no images.
        let installs_nodes = Distribution::detect(wanted, self.status).strategy().installs_nodes;
        let is_master = |host: &&ProbeHost| {
            let mut masters = wanted.others.iter().filter(|node| node.control_plane);
            installs_nodes && masters.any(|node| node.host == host.name)
        };
        let master = self.hosts.iter().find(is_master);
        if let Some(master) = master {
            self.host(master, Content::Programs, manifest).await?;
        }
        let runs_etcd = |host: &&ProbeHost| {
            let seen = self.status.hosts.get(&host.name).and_then(|host| host.etcd.as_ref());
            let embedded = Some(Deployment::Embedded);
            seen.is_some_and(|etcd| etcd.tools.etcd.is_some() || etcd.deployment == embedded)
        };
        if !plane.or(master).is_some_and(|plane| plane.etcd) {
            let unseen = |host: &&ProbeHost| {
                host.etcd && self.status.hosts.get(&host.name).is_none_or(|it| it.etcd.is_none())
            };
            if let Some(member) = self.hosts.iter().find(runs_etcd) {
                self.host(member, Content::Programs, manifest).await?;
            } else if let Some(host) = self.hosts.iter().find(unseen) {
                self.no_programs(&host.name, "no host with etcd's binaries is reachable", manifest);
            }
        }
        if let (None, Some(node)) = (plane, wanted.nodes.iter().find(|node| node.control_plane)) {
            self.no_programs(&node.host, "no control plane is running", manifest);
        }
        Ok(())
    }

    /// Notes that neither `host` nor a host like it could give its programs.
    fn no_programs(&self, host: &str, reason: &str, manifest: &mut Manifest) {
        let (what, reason) = (Content::Programs.words(), reason.to_owned());
        self.note(host, &BackupError::Source { host: host.to_owned(), what, reason }, manifest);
    }

    /// Says why a part is missing, and records that.
    fn note(&self, host: &str, error: &BackupError, manifest: &mut Manifest) {
        self.console.talk(&error.to_string());
        manifest.missing.push(Missing { host: host.to_owned(), reason: error.to_string() });
    }

    /// Saves the images that can be exported, and names the others. Without one that the control plane needs, the
    /// backup is incomplete.
    async fn images(&self, host: &ProbeHost, manifest: &mut Manifest) -> Result<(), BackupError> {
        let (name, content) = (&host.name, Content::Images);
        let failed =
            |reason| BackupError::Source { host: name.clone(), what: content.words(), reason };
        let from = self.source(name, content).await?;
        let kube = host.kube.clone().unwrap_or_default();
        let layout = from.kube_layout(&host.paths, &kube).await.map_err(failed)?;
        let mut export = Export::prepare(&from, &layout).await.map_err(failed)?;
        let mut part = self.part(name, content, async |into| export.send(into).await).await;
        if matches!(part, Err(BackupError::Source { .. }))
            && export.drop_failing().await.map_err(failed)?
        {
            part = self.part(name, content, async |into| export.send(into).await).await;
        }
        manifest.parts.extend(part?);
        if let Some(images) = export.lost_others() {
            self.console
                .talk(&format!("warning: {name}: the backup cannot include the images {images}"));
        }
        export.lost_essentials().map_or(Ok(()), |reason| Err(failed(reason)))
    }

    /// Notes what a host could not supply. Without a store there is no use in the rest.
    fn tolerate(
        &self,
        host: &str,
        saved: Result<(), BackupError>,
        manifest: &mut Manifest,
    ) -> Result<(), BackupError> {
        match saved {
            Err(error @ BackupError::Source { .. }) => self.note(host, &error, manifest),
            other => other?,
        }
        Ok(())
    }

    /// Saves one thing of a host, or notes why it is missing.
    async fn host(
        &self,
        host: &ProbeHost,
        content: Content,
        manifest: &mut Manifest,
    ) -> Result<(), BackupError> {
        let saved = self.part_of(host, content).await.map(|part| manifest.parts.extend(part));
        self.tolerate(&host.name, saved, manifest)
    }

    async fn part_of(
        &self,
        host: &ProbeHost,
        content: Content,
    ) -> Result<Option<Part>, BackupError> {
        let name = &host.name;
        let from = self.source(name, content).await?;
        let (etcd, kube) = (&host.paths, host.kube.clone().unwrap_or_default());
        let source = async |into: Sender<Bytes>| match content {
            Content::Packages => from.packages(into).await,
            Content::Containers => from.containers(into).await,
            Content::Programs => from.programs(etcd, &kube, into).await,
            Content::Images => from.images(etcd, &kube, into).await,
            Content::EtcdV2 => from.etcd_v2(etcd, into).await,
            Content::Files => {
                if let Some(record) =
                    self.status.hosts.get(name).and_then(|it| it.evidence()?.record.as_ref())
                {
                    let header = super::saved_files::record_header(record)
                        .map_err(|error| error.to_string())?;
                    into.send(header.into()).await.map_err(|error| error.to_string())?;
                }
                for what in from.files_and_gaps(etcd, &kube, into).await? {
                    self.console
                        .talk(&format!("warning: {name}: the backup cannot include {what}"));
                }
                Ok(())
            }
            Content::EtcdSnapshot => {
                Err("a snapshot is read from an etcd member, not from its host".to_owned())
            }
        };
        self.part(name, content, source).await
    }

    /// The host that something is to come from.
    pub(super) async fn source(&self, name: &str, content: Content) -> Result<Host, BackupError> {
        let connection = self.pool.connect(name).await.map_err(|error| BackupError::Source {
            host: name.to_owned(),
            what: content.words(),
            reason: error.to_string(),
        })?;
        Ok(Host { connection, run_as: self.pool.run_as(name) })
    }

    /// Stores a part and tells how fast it went.
    pub(super) async fn part<E: Display>(
        &self,
        host: &str,
        content: Content,
        source: impl AsyncFnOnce(Sender<Bytes>) -> Result<(), E>,
    ) -> Result<Option<Part>, BackupError> {
        let what = format!("{host}: {}", content.words());
        let transfer = Transfer::begin(self.console, what, None);
        let part = self.archive.part(host, content, source).await?;
        if let Some(part) = &part {
            transfer.done(part.bytes);
        }
        Ok(part)
    }
}

/// How the inventory calls a host, and where it is.
fn saved_host(host: &str, wanted: &WantedCluster) -> SavedHost {
    let node = wanted.nodes.iter().chain(&wanted.others).find(|node| node.host == host);
    let member = wanted.hosts.iter().find(|member| member.host == host);
    let address = node.and_then(|node| node.address.clone());
    SavedHost {
        host: host.to_owned(),
        node: node.map(|node| node.node.clone()),
        address: address.or_else(|| url::host(&member?.client_url)),
    }
}
