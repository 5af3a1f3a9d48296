//! Takes etcd's binaries out of a backup's archives on this machine, and packs them for a host.

use flate2::bufread::GzDecoder;
use rrecover_state::layout::ETCD_BINARIES;
use serde::Deserialize;
use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, BufRead as _, BufReader, Read, Seek as _, SeekFrom, Write};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};

/// What an archive consists of.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ArchiveKind {
    /// Container images.
    Images,
    /// A host's files.
    Files,
}

/// Writes etcd's binaries into `directory`, as far as an archive of images or of files has them. Of several images,
/// that of this `version` is taken, or else one of its minor version.
pub fn unpack(file: File, directory: &Path, version: &str) -> io::Result<ArchiveKind> {
    let (unpacker, whole) = (Unpacker { file, directory, version }, (0, u64::MAX));
    if unpacker.images(whole)? {
        return Ok(ArchiveKind::Images);
    }
    unpacker.files(whole).map(|()| ArchiveKind::Files)
}

/// Writes etcd's binaries in `directory` as the `tar` that the shell function `send_programs` prints. Returns whether
/// there are any.
pub fn pack(directory: &Path, into: impl Write) -> io::Result<bool> {
    let mut builder = tar::Builder::new(into);
    let names = ETCD_BINARIES.into_iter().filter(|name| directory.join(name).exists());
    let names: Vec<_> = names.collect();
    for name in &names {
        let file = File::open(directory.join(name))?;
        let mut header = tar::Header::new_gnu();
        header.set_size(file.metadata()?.len());
        header.set_mode(0o700);
        header.set_uid(0);
        header.set_gid(0);
        builder.append_data(&mut header, name, file)?;
    }
    builder.finish().map(|()| !names.is_empty())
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

    /// Unpacks the layers of etcd's image. For CRI-O, the archive has another archive for each image. Returns
    /// whether it is an archive of images.
    fn images(&self, archive: Span) -> io::Result<bool> {
        let mut spans = BTreeMap::new();
        for entry in tar::Archive::new(self.read(archive)?).entries()? {
            let entry = entry?;
            spans.insert(
                entry.path()?.into_owned(),
                (archive.0 + entry.raw_file_position(), entry.size()),
            );
        }
        let Some(manifest) = spans.get(Path::new("manifest.json")) else {
            spans.retain(|path, _| archive.0 == 0 && crate::images::is_inner_archive(path));
            spans.values().try_for_each(|inner| self.images(*inner).map(drop))?;
            return Ok(!spans.is_empty());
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
        layers.filter_map(|layer| spans.get(layer)).try_for_each(|layer| self.files(*layer))?;
        Ok(true)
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
            assert_eq!(unpack(file, directory, "3.5.9").unwrap(), ArchiveKind::Images);
            assert_eq!(std::fs::read(directory.join("etcd")).unwrap(), b"\x7fELF ours");
            assert!(!directory.join("etcdctl").exists());
        }
    }
}
