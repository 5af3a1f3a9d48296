//! Reads the backup configuration that `backup init` writes next to a cluster's inventory. It holds no secret.

use super::{BackupError, Store};
use crate::formats::env_file::EnvFile;
use std::path::{Path, PathBuf};

/// Ansible ignores files with this extension in an inventory's directory.
const FILE: &str = "rrecover-backup.cfg";

/// The names of the settings in the file, and in the environment, which wins.
pub(crate) const STORE: &str = "RRECOVER_BACKUP_STORE";
pub(crate) const CLUSTER: &str = "RRECOVER_BACKUP_CLUSTER";
/// `age` public keys, with spaces between them.
pub(crate) const RECIPIENTS: &str = "RRECOVER_BACKUP_RECIPIENTS";
/// SSH public keys, with commas between them.
pub(crate) const SIGNERS: &str = "RRECOVER_BACKUP_SIGNERS";
/// The path of the private key that signs.
pub(crate) const SIGN_WITH: &str = "RRECOVER_BACKUP_SIGN_WITH";

/// The settings of one cluster.
#[derive(Debug, Default)]
pub(crate) struct Settings {
    /// Where they are, or would be written.
    pub(crate) path: PathBuf,
    file: EnvFile,
}

impl Settings {
    /// The settings beside the first of these inventories that has any; empty if none has.
    ///
    /// # Errors
    /// If the file exists and cannot be read.
    pub(crate) fn of(inventories: &[String]) -> Result<Self, BackupError> {
        let paths: Vec<PathBuf> =
            inventories.iter().filter_map(|one| Some(place(one)?.0)).collect();
        let Some(path) = paths.iter().find(|path| path.exists()) else {
            return Ok(Self {
                path: paths.first().cloned().unwrap_or_default(),
                ..Self::default()
            });
        };
        let text = std::fs::read_to_string(path).map_err(|error| BackupError::Store {
            place: path.display().to_string(),
            reason: error.to_string(),
        })?;
        Ok(Self { path: path.clone(), file: EnvFile::parse(text.trim_start_matches('\u{feff}')) })
    }

    /// The name that the cluster of an inventory gets by default: that of its directory, or of a file with a name of its own.
    pub(crate) fn cluster_of(inventory: &str) -> Option<String> {
        place(inventory).map(|(_, name)| name)
    }

    /// A setting; `None` if it is not set or empty.
    pub(crate) fn get(&self, name: &str) -> Option<String> {
        let given = |value: &String| !value.is_empty();
        std::env::var(name).ok().filter(given).or_else(|| self.file.get(name).filter(given))
    }

    /// The store that they name, if it can be opened.
    pub(crate) fn store(&self) -> Option<Result<Store, BackupError>> {
        Some(Store::open(&self.get(STORE)?, &self.get(CLUSTER)?))
    }
}

/// The settings' file of an inventory, and its cluster's default name. `DIRECTORY` and `DIRECTORY/hosts.yml` are the
/// same cluster; `prod.ini` and `test.ini` in one directory are not. `None` for a list of hosts.
fn place(inventory: &str) -> Option<(PathBuf, String)> {
    let path = std::path::absolute(inventory).ok().filter(|path| path.exists())?;
    let name =
        |path: &Path| Some(path.canonicalize().ok()?.file_name()?.to_string_lossy().into_owned());
    if path.is_dir() {
        return Some((path.join(FILE), name(&path)?));
    }
    let (directory, stem) = (path.parent()?, path.file_stem()?.to_string_lossy());
    Some(match &*stem {
        "hosts" | "inventory" => {
            (directory.join(FILE), name(directory).unwrap_or_else(|| stem.to_string()))
        }
        _ => (directory.join(format!("{stem}.{FILE}")), stem.into_owned()),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_directory_and_its_hosts_file_share_their_settings_and_other_files_do_not() {
        let root = tempfile::tempdir().unwrap();
        let directory = root.path().join("berlin");
        std::fs::create_dir(&directory).unwrap();
        let [hosts, test] = ["hosts.yml", "test.ini"].map(|name| {
            std::fs::write(directory.join(name), "").unwrap();
            place(directory.join(name).to_str().unwrap()).unwrap()
        });
        assert_eq!(place(directory.to_str().unwrap()).unwrap(), hosts);
        assert_eq!(hosts, (directory.join(FILE), "berlin".to_owned()));
        assert_eq!(test, (directory.join("test.rrecover-backup.cfg"), "test".to_owned()));
        assert_eq!(place("a,b"), None);
    }
}
