//! Checks that a backup has the images that its control plane and etcd run, and that their hosts could import them.

use super::contents::Contents;
use super::is_of_kubeadm;
use crate::console::fetch;
use crate::saved_files::{ELF_HEADER, machine};
use crate::{Backup, Content, Manifest, Part, Replay};
use rrecover_base::error::{Failure, Kind};
use rrecover_clients::images::whole;
use rrecover_state::kube::last_ran::PodSpec;
use rrecover_state::kube::manifest::PodManifest;
use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{self, BufReader, Read};
use std::os::fd::OwnedFd;

/// The static pods that every control plane or etcd host runs.
const COMPONENTS: [&str; 4] =
    ["etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"];

impl Replay<'_> {
    /// Names the images that a rebuild from `backup` would not find, or could not import. `pods` are the saved static pods, with their hosts.
    ///
    /// # Errors
    /// The store or the key fails, or an archive cannot be read.
    pub(crate) async fn lacks_images(
        &self,
        backup: &Manifest,
        pods: &[(&str, PodManifest)],
    ) -> Result<Vec<String>, Failure> {
        if !pods.iter().any(|(_, pod)| is_of_kubeadm(pod)) {
            return Ok(Vec::new());
        }
        // A rebuild takes the images from the backup that has the binaries.
        let Some(found) = self.newest_with(backup, Content::Programs).await? else {
            let lack = "no backup has the control plane's images, which the tag `programs` saves";
            return Ok(vec![lack.to_owned()]);
        };
        let source = Backup::trusted(self.store, &found.manifest.id, self.trusted).await?;
        let Manifest { id, parts, missing, .. } = &source.manifest;
        // Only this tells of the sandbox image, which no manifest names.
        let gaps = missing.iter().filter(|gap| gap.reason.starts_with(Content::Images.words()));
        let gaps: Vec<_> = gaps.map(|gap| format!("in backup {id}, {}", gap.reason)).collect();
        if !gaps.is_empty() {
            return Ok(gaps);
        }
        let (mut saved, mut hosts) = (BTreeSet::new(), Vec::new());
        let mut lacks = Vec::new();
        for part in parts.iter().filter(|part| part.content == Content::Images) {
            let contents = self.read_part(&source, part, Contents::read).await?;
            let faults = contents.faults(self.machine_of(&source, &part.host).await?);
            lacks.extend(faults.iter().map(|fault| {
                format!("{} could not import its images in backup {id}: {fault}", part.host)
            }));
            saved.extend(contents.names());
            hosts.push(part.host.as_str());
        }
        // The further pods of other hosts are never saved.
        let pods = pods
            .iter()
            .filter(|(host, pod)| hosts.contains(host) || COMPONENTS.contains(&&*pod.name));
        let images = pods.flat_map(|(host, pod)| {
            pod.spec.iter().flat_map(PodSpec::images).map(move |it| (whole(it), (host, &pod.name)))
        });
        let lacking: BTreeMap<_, _> = images.filter(|(image, _)| !saved.contains(image)).collect();
        let describe = |(image, (host, pod))| {
            format!("backup {id} lacks the image {image}, which {pod} on {host} runs")
        };
        lacks.extend(lacking.into_iter().map(describe));
        Ok(lacks)
    }

    /// Reads a part while it is decrypted, because it may not fit on this machine's disk.
    async fn read_part<T: Send + 'static>(
        &self,
        backup: &Backup<'_>,
        part: &Part,
        read: fn(&mut dyn Read) -> io::Result<T>,
    ) -> Result<T, Failure> {
        let unreadable = |error: io::Error| {
            Failure::new(Kind::Unverified, format!("cannot read `{}`", part.name)).cause(error)
        };
        let (reader, writer) = io::pipe().map_err(unreadable)?;
        let reading = tokio::task::spawn_blocking(move || {
            let mut reader = BufReader::with_capacity(1 << 16, reader);
            let found = read(&mut reader);
            io::copy(&mut reader, &mut io::sink()).and(found)
        });
        let mut writer = tokio::fs::File::from(File::from(OwnedFd::from(writer)));
        fetch(backup, part, self.identities, &mut writer, self.console).await?;
        drop(writer);
        reading.await.map_err(io::Error::other).and_then(|found| found).map_err(unreadable)
    }

    /// Returns the architecture of a host's binaries in a backup, as `uname -m` prints it; `None` if it has none.
    async fn machine_of(
        &self,
        backup: &Backup<'_>,
        host: &str,
    ) -> Result<Option<&'static str>, Failure> {
        let mut parts = backup.manifest.parts.iter();
        let part = parts.find(|part| part.content == Content::Programs && part.host == host);
        let Some(part) = part else { return Ok(None) };
        self.read_part(backup, part, machine_of_kubelet).await
    }
}

/// Returns the architecture of the kubelet in a `tar`. Other binaries may be for a compatible one.
#[expect(clippy::unnecessary_wraps, reason = "the signature of `read_part`")]
fn machine_of_kubelet(archive: &mut dyn Read) -> io::Result<Option<&'static str>> {
    let mut archive = tar::Archive::new(archive);
    let entries = archive.entries().into_iter().flatten().map_while(Result::ok);
    let mut kubelets =
        entries.filter(|entry| entry.path().is_ok_and(|path| path.ends_with("kubelet")));
    Ok(kubelets.find_map(|mut entry| {
        let mut header = [0; ELF_HEADER];
        entry.read_exact(&mut header).ok()?;
        machine(&header)
    }))
}
