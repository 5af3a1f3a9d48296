//! Creates a backup: decides what to save from each host, and records the parts that are missing.

use super::ca_keys::Authorities;
use super::console::{Console, Transfer};
use super::images::Export;
use super::manifest::WITH_SQLITE;
use super::roles::{Representative, Representatives, Role, is_balancer};
use super::{Archive, BackupError, Content, Host, Manifest, Missing, Part, SavedHost, VERSION};
use bytes::Bytes;
use clap::ValueEnum;
use rrecover_base::error::Failure;
use rrecover_probe::ProbeHost;
use rrecover_ssh::Pool;
use rrecover_state::status::{ClusterStatus, HostStatus};
use rrecover_state::url;
use rrecover_state::wanted::WantedCluster;
use std::fmt::Display;
use tokio::sync::mpsc::Sender;

/// What a backup can hold.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Tag {
    /// A snapshot of etcd's data.
    Etcd,
    /// Certificates, manifests, configuration and package lists of etcd hosts, control planes and load balancers.
    ControlPlane,
    /// Binaries and container images, to rebuild a host of each role without the internet.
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
    /// Whether the operator has said that another cluster takes the place of the one in the earlier backups.
    pub replaces_cluster: bool,
}

impl BackupCreator<'_> {
    /// Saves what is asked for. Only etcd's data has to come; what else did not is in the manifest.
    pub async fn take(&self, tags: &[Tag], wanted: &WantedCluster) -> Result<Manifest, Failure> {
        let mut manifest = self.begun(wanted);
        if tags.contains(&Tag::Etcd) {
            self.must_have_objects(wanted)?;
            self.must_be_same_cluster(manifest.cluster_uid.as_deref()).await?;
        }
        // First, since without it there is no use in the rest.
        if let Some((host, datastore)) =
            self.status.other_datastore().filter(|_| tags.contains(&Tag::Etcd))
        {
            manifest.parts.extend(self.sqlite(host, datastore).await?);
            (manifest.version, manifest.taken_at) =
                (WITH_SQLITE, jiff::Timestamp::now().to_string());
        } else if tags.contains(&Tag::Etcd) {
            let (source, part) = self.etcd(&mut manifest).await?;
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
            host.etcd
                || is_balancer(host, wanted)
                || nodes.any(|node| node.control_plane && node.host == host.name)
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
        Authorities::write(self.archive.store, self.archive.id, self.status.authorities()).await?;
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

    /// Saves the binaries and images of one host of each role.
    async fn programs(
        &self,
        wanted: &WantedCluster,
        manifest: &mut Manifest,
    ) -> Result<(), BackupError> {
        let Representatives { hosts, lacking } =
            Representatives::of(&self.hosts, wanted, self.status);
        for Representative { host, role, with_images } in hosts {
            // By itself, it would pass for the binaries that a rebuild needs.
            let is_first = manifest.parts.iter().all(|part| part.content != Content::Programs);
            if role == Role::Balancer && is_first {
                continue;
            }
            let saved = self.programs_of(host, role).await.map(|part| manifest.parts.extend(part));
            self.tolerate(&host.name, saved, manifest)?;
            if with_images {
                let saved = self.images(host, manifest).await;
                self.tolerate(&host.name, saved, manifest)?;
            }
        }
        for (host, reason) in lacking {
            self.no_programs(host, reason, manifest);
        }
        Ok(())
    }

    async fn programs_of(&self, host: &ProbeHost, role: Role) -> Result<Option<Part>, BackupError> {
        let from = self.source(&host.name, Content::Programs).await?;
        let (etcd, kube) = (&host.paths, host.kube.clone().unwrap_or_default());
        // Only a control plane knows the API's endpoint, and so which services of a load balancer belong to it.
        let mut layouts =
            self.status.hosts.values().filter_map(HostStatus::kube).map(|it| &*it.layout);
        let plane = layouts.find(|layout| layout.pod("kube-apiserver").is_some());
        let source = async |into| match role {
            Role::ControlPlane | Role::Etcd => from.programs(etcd, &kube, into).await,
            Role::StandaloneEtcdPod => from.standalone_programs(etcd, &kube, into).await,
            Role::Balancer => from.balancer_programs(etcd, &kube, plane, into).await,
        };
        self.part(&host.name, Content::Programs, source).await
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
                let seen = self.status.hosts.get(name).and_then(|it| it.etcd.as_ref());
                let ca_key = seen.and_then(|it| it.layout.as_ref()?.ca_key.as_deref());
                for what in from.files_and_gaps(etcd, &kube, ca_key, into).await? {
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
