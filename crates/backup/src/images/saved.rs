//! Checks that a backup has the images that its control plane runs.

use super::is_of_kubeadm;
use crate::console::fetch;
use crate::{Backup, Content, Manifest, Part, Replay};
use rrecover_base::error::{Failure, Kind};
use rrecover_clients::images::whole;
use rrecover_model::kube::facts::PodManifest;
use rrecover_model::kube::last_ran::PodSpec;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{self, BufReader, Read};
use std::os::fd::OwnedFd;

/// The static pods that every control plane runs.
const COMPONENTS: [&str; 4] =
    ["etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"];

impl Replay<'_> {
    /// Names the images that a rebuild from `backup` would not find. `pods` are the saved static pods, with their hosts.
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
        for part in parts.iter().filter(|part| part.content == Content::Images) {
            saved.extend(self.images_in(&source, part).await?);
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
        Ok(lacking.into_iter().map(describe).collect())
    }

    /// Reads the names in an archive of images while it is decrypted, because it may not fit on this machine's disk.
    async fn images_in(
        &self,
        backup: &Backup<'_>,
        part: &Part,
    ) -> Result<BTreeSet<String>, Failure> {
        let unreadable = |error: io::Error| {
            Failure::new(Kind::Unverified, format!("cannot read `{}`", part.name)).cause(error)
        };
        let (reader, writer) = io::pipe().map_err(unreadable)?;
        let reading = tokio::task::spawn_blocking(move || {
            let mut reader = BufReader::with_capacity(1 << 16, reader);
            let names = names(&mut reader, true);
            io::copy(&mut reader, &mut io::sink()).and(names)
        });
        let mut writer = tokio::fs::File::from(File::from(OwnedFd::from(writer)));
        fetch(backup, part, self.identities, &mut writer, self.console).await?;
        drop(writer);
        reading.await.map_err(io::Error::other).and_then(|names| names).map_err(unreadable)
    }
}

/// Returns the fully qualified names in an archive of containerd or Docker. For CRI-O, the outer archive has another
/// one for each image.
pub(super) fn names(archive: &mut dyn Read, is_outer: bool) -> io::Result<BTreeSet<String>> {
    let items = |value: &Value| value.as_array().cloned().unwrap_or_default();
    let mut found = BTreeSet::new();
    for entry in tar::Archive::new(archive).entries()? {
        let mut entry = entry?;
        let path = entry.path()?.display().to_string();
        let listed: Vec<Value> = match path.trim_start_matches("./") {
            "index.json" => {
                let index: Value = serde_json::from_reader(entry)?;
                let name = |it: &Value| it["annotations"]["io.containerd.image.name"].clone();
                items(&index["manifests"]).iter().map(name).collect()
            }
            "manifest.json" => {
                let images = items(&serde_json::from_reader(entry)?);
                images.iter().flat_map(|it| items(&it["RepoTags"])).collect()
            }
            name if is_outer
                && name.strip_suffix(".tar").is_some_and(|it| it.parse::<u32>().is_ok()) =>
            {
                found.extend(names(&mut entry, false)?);
                continue;
            }
            _ => continue,
        };
        found.extend(listed.iter().filter_map(Value::as_str).map(whole));
    }
    Ok(found)
}
