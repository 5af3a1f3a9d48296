//! Unpacks snapshots from the zip archives that k3s, RKE2 and RKE 1 write.

use std::fmt;
use std::fs::{self, DirBuilder, File};
use std::io::{self, BufReader, Read as _};
use std::os::unix::fs::{DirBuilderExt as _, FileExt as _};
use std::path::{Path, PathBuf};
use zip::ZipArchive;

/// The largest snapshot that is unpacked, in GiB. etcd recommends databases of at most 8.
const LARGEST: u64 = 64;
/// How a database of etcd goes on after the 16 bytes of its first page's header.
const MAGIC: [u8; 4] = super::bolt::MAGIC.to_le_bytes();

/// A zip archive on this machine.
pub struct Archive {
    path: PathBuf,
    file: File,
}

impl Archive {
    /// The archive at `path`; `None` unless both its name and its first bytes say that it is one.
    pub fn at(path: &Path) -> Option<Self> {
        path.extension().filter(|it| it.eq_ignore_ascii_case("zip") && path.is_file())?;
        let (file, mut head) = (File::open(path).ok()?, [0; 2]);
        file.read_exact_at(&mut head, 0).ok()?;
        (head == *b"PK").then_some(Self { path: std::path::absolute(path).ok()?, file })
    }

    /// Where [`Self::unpack`] writes the snapshot. The names in the archive are never used as paths.
    pub fn snapshot_in(&self, directory: &Path) -> PathBuf {
        directory.join(self.path.file_stem().unwrap_or_default())
    }

    /// Writes its snapshot into a new private directory, which is gone after an error. Fails unless the archive is
    /// intact and has exactly one snapshot. Blocks meanwhile.
    pub fn unpack(&self, directory: &Path) -> io::Result<()> {
        let mut archive = ZipArchive::new(BufReader::new(&self.file))?;
        let mut snapshots = Vec::new();
        for index in 0..archive.len() {
            let mut head = Vec::new();
            archive.by_index(index)?.take(20).read_to_end(&mut head)?;
            snapshots.extend((head.get(16..) == Some(&MAGIC)).then_some(index));
        }
        let [index] = snapshots[..] else {
            return Err(io::Error::other(format!(
                "the archive has {} etcd snapshots, not one",
                snapshots.len()
            )));
        };
        let snapshot = archive.by_index(index)?;
        let size = snapshot.size();
        if size > LARGEST << 30 {
            return Err(io::Error::other(format!("the snapshot is larger than {LARGEST} GiB")));
        }
        DirBuilder::new().mode(0o700).create(directory)?;
        let write = || {
            let mut file = File::create(self.snapshot_in(directory))?;
            // One byte more, because the checksum is compared at the end of the data.
            io::copy(&mut snapshot.take(size + 1), &mut file)?;
            // The plan dates a snapshot by its file if the content has no time.
            file.set_modified(self.file.metadata()?.modified()?)
        };
        write().inspect_err(|_| drop(fs::remove_dir_all(directory)))
    }
}

impl fmt::Display for Archive {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.path.display().fmt(f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::Write as _;
    use zip::write::{SimpleFileOptions, ZipWriter};

    /// A stand-in that begins like a database.
    fn snapshot() -> Vec<u8> {
        [&[0; 16][..], &MAGIC, &vec![7; 100_000]].concat()
    }

    fn zipped(files: &[(&str, &[u8])]) -> Vec<u8> {
        let mut writer = ZipWriter::new(io::Cursor::new(Vec::new()));
        let options =
            SimpleFileOptions::default().compression_method(zip::CompressionMethod::Stored);
        for (name, bytes) in files {
            writer.start_file(*name, options).unwrap();
            writer.write_all(bytes).unwrap();
        }
        writer.finish().unwrap().into_inner()
    }

    fn unpacked(bytes: &[u8]) -> Result<Vec<u8>, String> {
        let directory = tempfile::tempdir().unwrap();
        let (path, into) = (directory.path().join("daily.ZIP"), directory.path().join("into"));
        fs::write(&path, bytes).unwrap();
        let result = Archive::at(&path).ok_or("not an archive")?.unpack(&into);
        assert_eq!(into.exists(), result.is_ok());
        result.map(|()| fs::read(into.join("daily")).unwrap()).map_err(|error| error.to_string())
    }

    #[test]
    fn the_snapshot_is_found_by_its_content() {
        let archive = zipped(&[("etc/cluster.rkestate", b"{}"), ("../backup/x", &snapshot())]);
        assert_eq!(unpacked(&archive), Ok(snapshot()));
    }

    #[test]
    fn a_damaged_or_ambiguous_archive_is_refused_and_leaves_no_file() {
        let whole = zipped(&[("a", &snapshot())]);
        let mut flipped = whole.clone();
        flipped[50_000] ^= 1;
        for (archive, reason) in [
            (zipped(&[("a", b"text")]), "0 etcd snapshots"),
            (zipped(&[("a", &snapshot()), ("b", &snapshot())]), "2 etcd snapshots"),
            (whole[..50_000].to_vec(), "invalid"),
            (flipped, "checksum"),
            (snapshot(), "not an archive"),
        ] {
            let error = unpacked(&archive).unwrap_err();
            assert!(error.contains(reason), "{reason}: {error}");
        }
    }
}
