//! Reads the backup configuration that `backup init` writes next to a cluster's inventory. It holds no secret.

use super::{BackupError, KeyFile, Store};
use indexmap::IndexSet;
use rrecover_state::env_file::EnvFile;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// Ansible ignores files with this extension in an inventory's directory.
const FILE: &str = "rrecover-backup.cfg";

/// The names of the settings in the file, and in the environment, which wins.
pub const STORE: &str = "RRECOVER_BACKUP_STORE";
pub const CLUSTER: &str = "RRECOVER_BACKUP_CLUSTER";
/// `age` public keys, with spaces between them.
pub const RECIPIENTS: &str = "RRECOVER_BACKUP_RECIPIENTS";
/// SSH public keys, with commas between them.
pub const SIGNERS: &str = "RRECOVER_BACKUP_SIGNERS";
/// The path of the private key that signs.
pub const SIGN_WITH: &str = "RRECOVER_BACKUP_SIGN_WITH";
/// Where the key file was when `init` last saw it.
pub const KEY_FILE: &str = "RRECOVER_BACKUP_KEY_FILE";
/// What `diagnose` warns of, separated by commas.
pub const WARNINGS: &str = "RRECOVER_BACKUP_WARNINGS";
/// The name that `init` gives the key file by default.
pub const KEY_NAME: &str = "backup.key";
/// Names of directories and files that say nothing about their cluster.
const GENERIC: [&str; 3] = ["hosts", "inventories", "inventory"];

/// The settings of one cluster. Options win over the environment, that over the file, and that over the key file.
#[derive(Debug, Clone, Default)]
pub struct Settings {
    /// Where they are, or would be written.
    pub path: PathBuf,
    pub file: EnvFile,
    /// The cluster's name if none is set.
    pub default_name: String,
    /// From options and the environment.
    given: BTreeMap<String, String>,
    of_key: EnvFile,
}

impl Settings {
    /// The settings beside the first of these inventories that has any; empty if none has.
    ///
    /// # Errors
    /// If the file exists and cannot be read.
    pub fn of(inventories: &[String]) -> Result<Self, BackupError> {
        let places: Vec<(PathBuf, String)> =
            inventories.iter().filter_map(|one| place(one)).collect();
        let (path, default_name) = places
            .iter()
            .find(|(path, _)| path.exists())
            .or(places.first())
            .cloned()
            .unwrap_or_default();
        let unreadable =
            |reason: String| BackupError::Store { place: path.display().to_string(), reason };
        let bytes = if path.exists() { std::fs::read(&path) } else { Ok(Vec::new()) };
        let text =
            rrecover_base::text::decode(&bytes.map_err(|error| unreadable(error.to_string()))?);
        let file = EnvFile::parse(&text.map_err(|error| unreadable(error.to_string()))?);
        let names = [STORE, CLUSTER, RECIPIENTS, SIGNERS, SIGN_WITH, WARNINGS].into_iter();
        let settings = Self { path, file, default_name, ..Self::default() };
        Ok(names.fold(settings, |settings, name| {
            settings.with(name, std::env::var(name).ok().as_deref())
        }))
    }

    /// With the value of an option, if it was given.
    #[must_use]
    pub fn with(mut self, name: &str, value: Option<&str>) -> Self {
        self.given.extend(
            value.filter(|it| !it.is_empty()).map(|value| (name.to_owned(), value.to_owned())),
        );
        self
    }

    /// With the settings and the path of a key file.
    #[must_use]
    pub fn with_key(self, key: &KeyFile) -> Self {
        Self { of_key: key.settings(), ..self }.with(KEY_FILE, key.path.to_str())
    }

    /// A setting; `None` if it is not set or empty.
    pub fn get(&self, name: &str) -> Option<String> {
        let values = [self.given.get(name).cloned(), self.file.get(name), self.of_key.get(name)];
        values.into_iter().flatten().find(|value| !value.is_empty())
    }

    /// The cluster's name for people; empty for an inventory that is a list of hosts.
    pub fn name(&self) -> String {
        self.get(CLUSTER).unwrap_or_else(|| self.default_name.clone())
    }

    /// The name of the inventory's own cluster, and that of the backups if an option or a key file names others.
    pub fn label(&self) -> String {
        let (own, name) =
            (self.file.get(CLUSTER).unwrap_or_else(|| self.default_name.clone()), self.name());
        if own == name || own.is_empty() {
            own
        } else {
            format!("{own} (with the backups of {name})")
        }
    }

    /// The public keys whose signatures count, including those of the key file if that is this cluster's.
    pub fn signers(&self) -> Vec<String> {
        let of_key =
            self.of_key.get(SIGNERS).filter(|_| self.of_key.get(CLUSTER) == self.get(CLUSTER));
        let all = [self.get(SIGNERS), of_key].into_iter().flatten().collect::<Vec<_>>().join(",");
        let keys: IndexSet<&str> =
            all.split(',').map(str::trim).filter(|key| !key.is_empty()).collect();
        keys.into_iter().map(str::to_owned).collect()
    }

    /// The key file that was given, or else one in a usual place that is not known to be another cluster's.
    pub fn key_file(&self) -> Option<PathBuf> {
        let own = [
            self.file.get(KEY_FILE).map(PathBuf::from),
            keys_directory().map(|all| all.join(self.name()).join(KEY_NAME)),
        ];
        let here = Some(PathBuf::from(KEY_NAME)).filter(|path| path.is_file()).filter(|path| {
            let named = KeyFile::read(path).ok().and_then(|key| key.cluster());
            named.zip(self.get(CLUSTER)).is_none_or(|(theirs, ours)| theirs == ours)
        });
        let found = own.into_iter().flatten().find(|path| path.is_file()).or(here);
        self.given.get(KEY_FILE).map(PathBuf::from).or(found)
    }

    /// The store that they name, if it can be opened.
    pub fn store(&self) -> Option<Result<Store, BackupError>> {
        let place = self.get(STORE)?;
        Some(match self.get(CLUSTER) {
            Some(cluster) => Store::open(&place, &cluster),
            None => {
                Err(BackupError::Store { place, reason: "it needs `--cluster NAME`".to_owned() })
            }
        })
    }
}

/// The settings' file of an inventory, and its cluster's default name. `DIRECTORY` and `DIRECTORY/hosts.yml` are the
/// same cluster; `prod.ini` and `test.ini` in one directory are not. `None` for a list of hosts.
fn place(inventory: &str) -> Option<(PathBuf, String)> {
    let path = std::path::absolute(inventory).ok().filter(|path| path.exists())?;
    let name = |directory: &Path| {
        let directory = directory.canonicalize().unwrap_or_default();
        let mut names = directory.iter().rev().map(|name| name.to_string_lossy().into_owned());
        let own = names.find(|name| Store::accepts_name(name) && !GENERIC.contains(&&**name));
        own.unwrap_or_else(|| "cluster".to_owned())
    };
    if path.is_dir() {
        return Some((path.join(FILE), name(&path)));
    }
    let (directory, stem) = (path.parent()?, path.file_stem()?.to_string_lossy());
    Some(match &*stem {
        "hosts" | "inventory" => (directory.join(FILE), name(directory)),
        _ => (directory.join(format!("{stem}.{FILE}")), stem.into_owned()),
    })
}

/// Where the keys of all clusters are. Not beside the inventory, which is often in Git.
pub fn keys_directory() -> Option<PathBuf> {
    let set = |name| std::env::var_os(name).map(PathBuf::from).filter(|path| path.is_absolute());
    Some(
        set("XDG_CONFIG_HOME")
            .or_else(|| Some(set("HOME")?.join(".config")))?
            .join("rrecover/backup"),
    )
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
        std::fs::create_dir(directory.join("inventory")).unwrap();
        assert_eq!(place(directory.join("inventory").to_str().unwrap()).unwrap().1, "berlin");
    }
}
