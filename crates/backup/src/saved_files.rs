//! Decrypts the hosts' files of a backup, and lists them for a diagnosis or a repair.

use super::ca_keys::{fetch_older_keys, keys_of, older_keys};
use super::{Backup, Content, Identities, Manifest, Part, Store, Temporary, Trusted};
use rrecover_base::error::{Failure, Kind};
use rrecover_probe::{describe, manifest};
use rrecover_state::kube::last_ran::{Record, digest};
use rrecover_state::kube::manifest::PodManifest;
use rrecover_state::kube::saved::{HostArchive, SavedFiles};
use std::borrow::Cow;
use std::io::{self, Read, Seek};
use std::path::{Path, PathBuf};

/// The size up to which a file is read, in bytes.
const LARGEST_FILE: u64 = 128 << 10;
/// What precedes a record in its header.
const RECORD: &str = "comment=rrecover last ran ";

/// The backup that repairs take files from. What is decrypted is deleted when this is dropped.
pub struct RepairSource {
    pub store: Store,
    pub identities: Identities,
    /// The backup's ID.
    pub id: String,
    pub trusted: Trusted,
    pub directory: Temporary,
}

impl RepairSource {
    /// Decrypts each host's archive of files, and `with_programs` also the binaries and images. Also
    /// returns the backup's manifest.
    ///
    /// # Errors
    /// The store or the key fails, or an archive cannot be written or read.
    pub async fn files(&self, with_programs: bool) -> Result<(SavedFiles, Manifest), Failure> {
        let backup = Backup::trusted(&self.store, &self.id, &self.trusted).await?;
        let mut saved = SavedFiles { taken_at: backup.manifest.taken(), ..SavedFiles::default() };
        let directory = self.directory.path();
        fetch_older_keys(&self.store, (&self.trusted, &self.identities), &self.id, directory).await;
        saved.ca_keys = older_keys(&backup.manifest, directory);
        for part in &backup.manifest.parts {
            match part.content {
                Content::Files => {
                    let host = backup.manifest.hosts.iter().find(|host| host.host == part.host);
                    let address = host.and_then(|host| host.address.clone());
                    let archive = HostArchive { address, ..self.decrypt(&backup, part).await? };
                    saved.ca_keys.extend(keys_of(&part.host, &archive));
                    saved.hosts.insert(part.host.clone(), archive);
                }
                Content::Programs if with_programs => {
                    let record = saved.hosts.get(&part.host).and_then(|files| files.record.clone());
                    saved
                        .programs
                        .push(HostArchive { record, ..self.decrypt(&backup, part).await? });
                }
                Content::Images if with_programs => {
                    saved.images.insert(part.host.clone(), self.decrypt(&backup, part).await?.path);
                }
                _ => {}
            }
        }
        Ok((saved, backup.manifest))
    }

    /// Decrypts the snapshot of etcd, and returns its path; `None` if the backup has none.
    ///
    /// # Errors
    /// The store or the key fails, or the file cannot be written.
    pub async fn snapshot(&self) -> Result<Option<PathBuf>, Failure> {
        let backup = Backup::trusted(&self.store, &self.id, &self.trusted).await?;
        let mut parts = backup.manifest.parts.iter();
        let part = parts.find(|it| it.content == Content::EtcdSnapshot && !it.is_sqlite());
        let Some(part) = part else { return Ok(None) };
        self.open(&backup, part).await.map(Some)
    }

    async fn decrypt(&self, backup: &Backup<'_>, part: &Part) -> Result<HostArchive, Failure> {
        let path = self.open(backup, part).await?;
        list(&path).map_err(|error| unusable(&path, &error))
    }

    async fn open(&self, backup: &Backup<'_>, part: &Part) -> Result<PathBuf, Failure> {
        let path = self.directory.path().join(part.opened());
        backup.fetch_once(part, &self.identities, &path).await?;
        Ok(path)
    }
}

fn unusable(path: &Path, error: &io::Error) -> Failure {
    Failure::new(Kind::Usage, format!("cannot unpack `{}`: {error}", path.display()))
}

/// Reads the hosts' archives of files among the decrypted parts in `directory`.
pub fn files_in(manifest: &Manifest, directory: &Path) -> Vec<HostArchive> {
    let parts = manifest.parts.iter().filter(|part| part.content == Content::Files);
    parts.filter_map(|part| list(&directory.join(part.opened())).ok()).collect()
}

/// Returns the start of a host's archive of files: its record, as the comment of a pax global header. `tar` ignores such
/// a comment, so the record is signed and encrypted with the files, but never restored as one.
pub(super) fn record_header(record: &Record) -> io::Result<Vec<u8>> {
    let field = format!(" {RECORD}{}\n", serde_json::to_string(record)?);
    // The length in front of a field includes its own digits.
    let digits = (field.len() + field.len().to_string().len()).to_string().len();
    let field = format!("{}{field}", field.len() + digits);
    let mut header = tar::Header::new_ustar();
    header.set_entry_type(tar::EntryType::XGlobalHeader);
    header.set_size(field.len() as u64);
    header.set_mode(0o600);
    header.set_uid(0);
    header.set_gid(0);
    let mut builder = tar::Builder::new(Vec::new());
    builder.append_data(&mut header, "pax_global_header", field.as_bytes())?;
    Ok(builder.get_ref().clone())
}

/// The length of an ELF header up to its architecture, in bytes.
pub(super) const ELF_HEADER: usize = 20;

/// Returns the architecture of a binary, as `uname -m` prints it.
pub(super) fn machine(header: &[u8; ELF_HEADER]) -> Option<&'static str> {
    match header.strip_prefix(b"\x7fELF")? {
        [.., 62, 0] => Some("x86_64"),
        [.., 183, 0] => Some("aarch64"),
        [.., 21, 0] => Some("ppc64le"),
        [.., 0, 22] => Some("s390x"),
        _ => None,
    }
}

/// Reads a host's archive of files.
///
/// # Errors
/// The file cannot be read, or is no tar archive.
pub fn list(path: &Path) -> io::Result<HostArchive> {
    Ok(HostArchive {
        path: path.display().to_string(),
        ..read_archive(std::fs::File::open(path)?)?
    })
}

/// Like [`list`], for an archive that need not be a file.
pub(super) fn read_archive(archive: impl Read + Seek) -> io::Result<HostArchive> {
    let (mut found, mut links) = (HostArchive::default(), Vec::new());
    for entry in tar::Archive::new(archive).entries_with_seek()? {
        let mut entry = entry?;
        let (name, kind) = (format!("/{}", entry.path()?.display()), entry.header().entry_type());
        if kind.is_pax_global_extensions() {
            found.record = io::read_to_string(entry)?
                .split_once(RECORD)
                .and_then(|(_, it)| Record::parse(it.as_bytes()));
            continue;
        }
        let target = entry.link_name()?.filter(|_| kind.is_symlink()).map(Cow::into_owned);
        found.entries.insert(name.clone().into(), target.clone());
        if let Some(target) = target {
            links.push((
                name.clone(),
                Path::new(&name).with_file_name(&*target).display().to_string(),
            ));
        } else if entry.size() == 0 {
            continue;
        } else if entry.size() <= LARGEST_FILE {
            let mut bytes = Vec::new();
            entry.read_to_end(&mut bytes)?;
            let text = String::from_utf8_lossy(&bytes);
            found.manifests.extend(text.contains("containers").then(|| manifest(&name, &text)));
            found.contents.insert(name.clone(), describe(digest(&bytes), &text));
        } else if found.machine.is_none() {
            let mut header = [0; ELF_HEADER];
            entry.read_exact(&mut header)?;
            found.machine = machine(&header).map(str::to_owned);
        }
        found.files.push(name);
    }
    // The kubelet may read any directory, but next to one with the usual name the others have old copies.
    let is_usual = |pod: &PodManifest| pod.path.rsplit('/').nth(1) == Some("manifests");
    let has_usual = found.manifests.iter().any(is_usual);
    found.manifests.retain(|pod| if has_usual { is_usual(pod) } else { pod.error.is_none() });
    for (name, target) in links {
        found.contents.extend(found.contents.get(&target).cloned().map(|file| (name, file)));
    }
    Ok(found)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_archive_has_the_architecture_of_its_binaries() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let mut builder = tar::Builder::new(file.reopen().unwrap());
        builder.append_path_with_name("/bin/bash", "bin/bash").unwrap();
        builder.finish().unwrap();
        assert_eq!(list(file.path()).unwrap().machine.unwrap(), std::env::consts::ARCH);
    }

    #[test]
    fn an_archive_has_its_record_and_tar_sees_only_the_files() {
        let file = tempfile::NamedTempFile::new().unwrap();
        // Around these sizes, the field's length gets another digit.
        for size in (880..910).chain([90_000]) {
            let record = Record {
                version: Record::VERSION,
                data_dir: Some("a".repeat(size)),
                ..Record::default()
            };
            let mut builder = tar::Builder::new(record_header(&record).unwrap());
            builder.append_path("Cargo.toml").unwrap();
            std::fs::write(&file, builder.into_inner().unwrap()).unwrap();
            let found = list(file.path()).unwrap();
            assert_eq!((found.record, found.files), (Some(record), vec!["/Cargo.toml".to_owned()]));
            let listed =
                std::process::Command::new("tar").arg("-tf").arg(file.path()).output().unwrap();
            assert_eq!((&*listed.stdout, &*listed.stderr), (&b"Cargo.toml\n"[..], &b""[..]));
        }
    }
}
