//! Reads and verifies a fetched backup: a local directory with the decrypted parts and their manifest.

use super::ca_keys::{keys_of, older_keys};
use super::encryption::Passed;
use super::saved_files::list;
use super::{BackupError, Content, MANIFEST, Manifest, Part};
use rrecover_base::etcd_data::SnapshotFile;
use rrecover_state::wanted::{OpenedBackup, OpenedHost};
use std::fs::File;
use std::io::{self, Read as _};
use std::path::{Path, PathBuf};

/// What is read at once.
const PIECE: usize = 1 << 20;

impl Part {
    /// Whether it is a server's SQLite database.
    pub fn is_sqlite(&self) -> bool {
        self.name.ends_with(super::manifest::SQLITE)
    }

    /// What the open part is called.
    pub fn opened(&self) -> &str {
        self.name.trim_end_matches(".zst.age")
    }
}

/// Reads what `rrecover backup fetch` has put into `directory`. Every file has to be what was saved.
pub fn opened(directory: &Path) -> Result<OpenedBackup, BackupError> {
    let manifest = manifest_in(directory)?;
    let mut backup = OpenedBackup {
        id: manifest.id.clone(),
        taken_at: manifest.taken_at.clone(),
        cluster_uid: manifest.cluster_uid.clone(),
        ca_keys: older_keys(&manifest, directory),
        ..OpenedBackup::default()
    };
    for part in &manifest.parts {
        let path = whole(directory, part)?.display().to_string();
        match part.content {
            _ if part.is_sqlite() => backup.database = Some(path),
            Content::Programs if manifest.is_balancer(&part.host) => {
                backup.balancer = has_balancer_unit(Path::new(&path)).then_some(path);
            }
            Content::Images if manifest.is_balancer(&part.host) => {}
            Content::EtcdSnapshot => backup.snapshot = Some(path),
            Content::Programs => backup.programs.push(path),
            Content::Images => backup.images.push(path),
            Content::EtcdV2 | Content::Packages | Content::Containers => {}
            Content::Files => {
                let archive = list(Path::new(&path)).unwrap_or_default();
                backup.ca_keys.extend(keys_of(&part.host, &archive));
                let known = manifest.hosts.iter().find(|host| host.host == part.host);
                backup.hosts.push(OpenedHost {
                    host: part.host.clone(),
                    node: known.and_then(|host| host.node.clone()),
                    address: known.and_then(|host| host.address.clone()),
                    files: path,
                    control_plane: archive.pods().any(|pod| pod.name == "kube-apiserver"),
                    has_etcd_pod: archive.has_etcd_pod(),
                    etcd_image: archive
                        .pods()
                        .find(|pod| pod.name == "etcd")
                        .map(|pod| pod.image.clone()),
                });
            }
        }
    }
    Ok(backup)
}

/// Whether an archive of binaries has the unit of a load balancer that a probe recognizes.
fn has_balancer_unit(programs: &Path) -> bool {
    let is_unit =
        |file: &String| file.ends_with("/haproxy.service") || file.ends_with("/nginx.service");
    list(programs).is_ok_and(|archive| archive.files.iter().any(is_unit))
}

/// The manifest of a fetched backup.
pub fn manifest_in(directory: &Path) -> Result<Manifest, BackupError> {
    let id = directory.display().to_string();
    let text = std::fs::read(directory.join(MANIFEST));
    let text = text.map_err(|error| match error.kind() {
        io::ErrorKind::NotFound => BackupError::NoManifest { id: id.clone() },
        _ => BackupError::Manifest { id: id.clone(), reason: error.to_string() },
    })?;
    Manifest::parse(&text, &id)
}

/// The manifest beside a snapshot file, if that file is the one that `backup fetch` has verified and written.
pub fn manifest_of(snapshot: &SnapshotFile) -> Option<Manifest> {
    let manifest = manifest_in(Path::new(&snapshot.path).parent()?).ok()?;
    manifest.parts.iter().any(|part| part.sha256 == snapshot.sha256).then_some(manifest)
}

/// The file of a part, when it is what the manifest says.
fn whole(directory: &Path, part: &Part) -> Result<PathBuf, BackupError> {
    let path = directory.join(part.opened());
    let wrong = |reason: String| BackupError::Part { name: path.display().to_string(), reason };
    let found = digest(&path).map_err(|error| wrong(format!("cannot be read: {error}")))?;
    if found == part.sha256 {
        return Ok(path);
    }
    Err(wrong("does not match its checksum: fetch the backup again".to_owned()))
}

fn digest(path: &Path) -> io::Result<String> {
    let (mut file, mut passed) = (File::open(path)?, Passed::default());
    let mut buffer = vec![0; PIECE];
    loop {
        match file.read(&mut buffer)? {
            0 => return Ok(passed.finish().1),
            count => passed.add(&buffer[..count]),
        }
    }
}
