//! Takes etcd's binaries out of a backup: from its binaries, or from etcd's image.

use super::Replay;
use crate::console::fetch;
use crate::{Backup, Content, Part};
use flate2::bufread::GzDecoder;
use rrecover_base::error::{Failure, Kind};
use rrecover_model::layout::ETCD_BINARIES;
use serde::Deserialize;
use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, BufRead as _, BufReader, Read, Seek as _, SeekFrom};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};

impl Replay<'_> {
    /// Puts the binaries of this etcd version into `directory`, from the newest backup that has binaries, if any. The
    /// parts of `fetched` are next to `directory` already.
    pub(super) async fn fetch_etcd(
        &self,
        directory: &Path,
        version: &str,
        fetched: &[Part],
    ) -> Result<(), Failure> {
        let failed =
            |error| Failure::new(Kind::Refused, "cannot unpack etcd's binaries").cause(error);
        for id in self.store.backups().await?.iter().rev() {
            let Ok(backup) = Backup::trusted(self.store, id, self.trusted).await else { continue };
            let Some(etcd) = backup.manifest.etcd.as_ref().filter(|it| it.version == version)
            else {
                continue;
            };
            let mut parts = backup.manifest.parts.clone();
            parts.retain(|part| matches!(part.content, Content::Programs | Content::Images));
            // Both are large. kubeadm runs the image, and names its members after their nodes.
            let is_pod = etcd.members.iter().any(|member| member.name == etcd.host);
            parts.sort_by_key(|part| (part.content == Content::Images) != is_pod);
            for part in &parts {
                let file = if fetched.contains(part) {
                    File::open(directory.with_file_name(part.opened())).map_err(failed)?
                } else {
                    let mut file =
                        tokio::fs::File::from(tempfile::tempfile_in(directory).map_err(failed)?);
                    fetch(&backup, part, self.identities, &mut file, self.console).await?;
                    file.into_std().await
                };
                let unpacker = Unpacker { file, directory, version };
                let unpack = if part.content == Content::Images {
                    Unpacker::images
                } else {
                    Unpacker::files
                };
                unpack(&unpacker, (0, part.bytes)).map_err(failed)?;
                if directory.join("etcd").exists() {
                    return Ok(());
                }
            }
            if !parts.is_empty() {
                break;
            }
        }
        Ok(())
    }
}

/// The offset and size in bytes of something in an archive.
type Span = (u64, u64);

/// An entry of `manifest.json`, which containerd, Docker and skopeo all write.
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Image {
    repo_tags: Option<Vec<String>>,
    layers: Vec<PathBuf>,
}

struct Unpacker<'a> {
    file: File,
    directory: &'a Path,
    version: &'a str,
}

impl Unpacker<'_> {
    fn read(&self, (offset, size): Span) -> io::Result<BufReader<impl Read>> {
        (&self.file).seek(SeekFrom::Start(offset))?;
        Ok(BufReader::with_capacity(1 << 16, (&self.file).take(size)))
    }

    /// Unpacks the layers of etcd's image. For CRI-O, the archive has another archive for each image.
    fn images(&self, archive: Span) -> io::Result<()> {
        let mut spans = BTreeMap::new();
        for entry in tar::Archive::new(self.read(archive)?).entries()? {
            let entry = entry?;
            spans.insert(
                entry.path()?.into_owned(),
                (archive.0 + entry.raw_file_position(), entry.size()),
            );
        }
        let Some(manifest) = spans.get(Path::new("manifest.json")) else {
            spans
                .retain(|path, _| archive.0 == 0 && path.extension().is_some_and(|it| it == "tar"));
            return spans.values().try_for_each(|inner| self.images(*inner));
        };
        let images: Vec<Image> = serde_json::from_reader(self.read(*manifest)?)?;
        let tags = images
            .iter()
            .flat_map(|image| image.repo_tags.iter().flatten().map(move |tag| (tag, image)));
        let minor = self.version.rsplit_once('.').map_or("", |(minor, _)| minor);
        let etcd = tags.filter(|(tag, _)| {
            tag.split_once("etcd").is_some_and(|(_, rest)| rest.contains(minor))
        });
        let best = etcd.max_by_key(|(tag, _)| tag.contains(self.version));
        let layers = best.iter().flat_map(|(_, image)| &image.layers);
        layers.filter_map(|layer| spans.get(layer)).try_for_each(|layer| self.files(*layer))
    }

    /// Unpacks the binaries of a `tar`, which may be compressed with gzip. Scripts of these names start containers.
    fn files(&self, archive: Span) -> io::Result<()> {
        let mut read = self.read(archive)?;
        let is_gzip = read.fill_buf()?.starts_with(b"\x1f\x8b");
        let read: Box<dyn Read> =
            if is_gzip { Box::new(GzDecoder::new(read)) } else { Box::new(read) };
        for entry in tar::Archive::new(read).entries()? {
            let entry = entry?;
            let path = entry.path()?.into_owned();
            // Kubernetes' image has several versions, and the plain name may be a link.
            let is_it = |name: &&str| {
                path.ends_with(name) || path.ends_with(format!("{name}-{}", self.version))
            };
            let mut content = BufReader::new(entry);
            if let Some(name) = ETCD_BINARIES.into_iter().find(is_it)
                && content.fill_buf()?.starts_with(b"\x7fELF")
            {
                let mut options = File::options();
                options.write(true).create(true).truncate(true).mode(0o700);
                io::copy(&mut content, &mut options.open(self.directory.join(name))?)?;
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Writes stand-ins for images: etcd's with a compressed layer, and another one that has an `etcd` too.
    const IMAGES: &str = r#"mkdir bin; printf '\177ELF ours' >bin/etcd-3.5.9; ln -s etcd-3.5.9 bin/etcd
        echo '#!/bin/sh' >bin/etcdctl; tar czf ours bin; printf '\177ELF other' >bin/etcd-3.5.9; tar cf other bin
        echo '[{"RepoTags": ["etcd:3.5.9-0"], "Layers": ["ours"]}, {"RepoTags": null, "Layers": ["other"]}]' >manifest.json
        tar cf 1.tar ours other manifest.json; tar cf nested.tar ./1.tar"#;

    #[test]
    fn only_the_binaries_of_etcds_image_are_unpacked() {
        for archive in ["1.tar", "nested.tar"] {
            let directory = tempfile::tempdir().unwrap();
            let directory = directory.path();
            std::process::Command::new("sh")
                .args(["-ec", IMAGES])
                .current_dir(directory)
                .status()
                .unwrap();
            let file = File::open(directory.join(archive)).unwrap();
            Unpacker { file, directory, version: "3.5.9" }.images((0, u64::MAX)).unwrap();
            assert_eq!(std::fs::read(directory.join("etcd")).unwrap(), b"\x7fELF ours");
            assert!(!directory.join("etcdctl").exists());
        }
    }
}
