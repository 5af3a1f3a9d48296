//! `rrecover backup init`: creates the keys, the store and the configuration for one cluster's backups.

use super::store::{inventories, must_exist};
use crate::backup::settings::{CLUSTER, RECIPIENTS, SIGN_WITH, SIGNERS, STORE};
use crate::backup::{NewKeys, Settings, Store};
use crate::error::{Failure, Kind};
use crate::formats::env_file::EnvFile;
use crate::transport::quote;
use clap::Args;
use std::fs::{DirBuilder, OpenOptions};
use std::io::Write as _;
use std::os::unix::fs::{DirBuilderExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf, absolute};

/// The file beside the keys from which the service reads the credentials of an object storage.
const VARIABLES: &str = "store.env";

/// The arguments of `rrecover backup init`.
#[derive(Debug, Args)]
pub(super) struct InitArgs {
    /// Where backups are kept: a directory, which is created, or `s3://BUCKET/PATH`, `gs://BUCKET/PATH` or
    /// `az://CONTAINER/PATH` with the storage's usual variables in the environment.
    #[arg(id = "new_store", value_name = "STORE")]
    store: String,
    /// The cluster's name in the store [default: the name of the inventory's directory or file].
    #[arg(long, id = "new_cluster", value_name = "NAME")]
    cluster: Option<String>,
    /// Write the private key that decrypts backups to this file [default: next to the signing key].
    #[arg(long, value_name = "FILE")]
    identity: Option<PathBuf>,
    /// The inventory; the backup configuration is written next to it.
    #[arg(short, long, value_name = "INVENTORY")]
    inventory: Vec<String>,
}

/// Sets backups up, and says what to keep where. It never replaces a file.
pub(super) async fn run(args: &InitArgs) -> Result<String, Failure> {
    must_exist(&args.inventory)?;
    let inventories = inventories(&args.inventory);
    let found = inventories.iter().find_map(|one| Some((one, Settings::cluster_of(one)?)));
    let (inventory, name) = found.ok_or_else(|| {
        refused("no inventory found; the backup configuration is stored next to the inventory")
            .hint("add `-i INVENTORY`, a file or a directory")
    })?;
    let (settings, cluster) =
        (Settings::of(&inventories)?.path, args.cluster.clone().unwrap_or(name));
    if settings.exists() {
        return Err(refused(&format!("backups are already set up, in `{}`", settings.display()))
            .hint(
                "take a backup with `rrecover backup create`; to use another store, edit that file",
            ));
    }
    let keys = keys_directory()?.join(&cluster);
    let identity = whole(args.identity.clone().unwrap_or_else(|| keys.join("backup.key")))?;
    let signing = keys.join("signing");
    check_paths(args, &cluster, [&identity, &signing], &inventories)?;
    let place = tried_store(args, &cluster).await?;

    let new = NewKeys::generate()?;
    private_directory(&keys)?;
    let mut file = EnvFile::parse(
        "# The settings of `rrecover backup` for this cluster. They hold no secret.\n",
    );
    let sign_with = signing.display().to_string();
    for (name, value) in [
        (STORE, &place),
        (CLUSTER, &cluster),
        (RECIPIENTS, &new.recipient),
        (SIGNERS, &new.signer),
        (SIGN_WITH, &sign_with),
    ] {
        file.set(name, value);
    }
    let files = [
        (&identity, new.identity.expose(), 0o600),
        (&signing, new.signing.expose(), 0o600),
        (&settings, &file.render(), 0o644),
    ];
    create_all(&files)?;
    let unit = units(&keys, &cluster, &whole(inventory)?)?;
    let (inventory, key) = (quote(inventory), quote(&identity.display().to_string()));
    Ok(format!(
        "The store `{place}` works. The cluster's name in the store is `{cluster}`.\n\n\
         {}\n  decrypts the backups: no restore works without this key. Copy it to a safe place off the cluster.\n  Taking backups does not need the key, so you can then delete this copy.\n\
         {sign_with}\n  signs the backups, and stays on this machine.\n\
         {}\n  contains the backup configuration and the public keys. Keep this file with the inventory.\n\n\
         Take the first backup, and test it:\n  rrecover backup create -i {inventory}\n  rrecover backup verify -i {inventory} --identity {key}\n\
         To back up every six hours, and keep the 8 newest, 14 daily and 8 weekly backups:\n{}  sudo systemctl link {unit}.service && sudo systemctl enable --now {unit}.timer\n\
         To lose at most ten seconds of changes, also keep this running:\n  rrecover backup follow -i {inventory}",
        identity.display(),
        settings.display(),
        credentials_advice(&place, &keys),
    ))
}

/// A line that says where the service finds the store's credentials; empty for a directory.
fn credentials_advice(place: &str, keys: &Path) -> String {
    if !place.contains("://") {
        return String::new();
    }
    let file = keys.join(VARIABLES);
    format!("  First put the store's credentials into {}, with mode 0600.\n", file.display())
}

/// Refuses a name that cannot be a directory's, keys that exist, and paths that would break the inventory.
fn check_paths(
    args: &InitArgs,
    cluster: &str,
    [identity, signing]: [&Path; 2],
    inventories: &[String],
) -> Result<(), Failure> {
    if !Store::accepts_name(cluster) {
        return Err(refused(&format!("`{cluster}` is not a valid cluster name"))
            .hint("add `--cluster NAME`, without a slash or a leading dot"));
    }
    if let Some(path) = [identity, signing].into_iter().find(|path| path.exists()) {
        return Err(refused(&format!("`{}` exists and is not overwritten: backups may need this key", path.display()))
            .hint("choose another cluster name with `--cluster NAME`, or another key file with `--identity FILE`"));
    }
    if args.identity.is_some() {
        must_be_outside(identity, inventories)?;
    }
    if !args.store.contains("://") {
        must_be_outside(&whole(&args.store)?.join(cluster), inventories)?;
    }
    Ok(())
}

/// Refuses an absolute path in the directory of an inventory, whose files are all read as inventories.
fn must_be_outside(path: &Path, inventories: &[String]) -> Result<(), Failure> {
    let existing = path.ancestors().find_map(|part| part.canonicalize().ok()).unwrap_or_default();
    let contains =
        |one: &&String| Path::new(one).canonicalize().is_ok_and(|one| existing.starts_with(one));
    let Some(inventory) = inventories.iter().find(contains) else { return Ok(()) };
    Err(refused(&format!(
        "`{}` would be read as part of the inventory `{inventory}`",
        path.display()
    ))
    .hint("choose a path outside of the inventory's directory"))
}

/// Tests that the store accepts a write, and returns its location for the configuration file.
async fn tried_store(args: &InitArgs, cluster: &str) -> Result<String, Failure> {
    let mut place = args.store.clone();
    if !place.contains("://") {
        let directory = whole(&place)?;
        private_directory(&directory)?;
        place = directory.display().to_string();
    }
    let store = Store::for_writing(&place, cluster).await?;
    store.try_out().await?;
    if args.cluster.is_none() && !store.backups().await?.is_empty() {
        return Err(refused(&format!("the store already has backups of a cluster `{cluster}`"))
            .hint(
                "name this cluster with `--cluster NAME`; the new keys cannot decrypt the old backups",
            ));
    }
    Ok(place)
}

/// Writes a service and a timer into `directory`, and returns their path without the extension, as a word of a command.
fn units(directory: &Path, cluster: &str, inventory: &Path) -> Result<String, Failure> {
    let word = |path: &Path| {
        format!("{:?}", path.display().to_string().replace('%', "%%").replace('$', "$$"))
    };
    let program = word(&std::env::current_exe().unwrap_or_else(|_| "rrecover".into()));
    let (inventory, user) = (word(inventory), rustix::process::geteuid().as_raw());
    let here = std::env::current_dir().unwrap_or_default().display().to_string().replace('%', "%%");
    let variables = directory.join(VARIABLES).display().to_string().replace('%', "%%");
    let service = format!(
        "[Unit]\nDescription=Back up a Kubernetes control plane\nWants=network-online.target\nAfter=network-online.target\n\n\
         [Service]\nType=oneshot\nUser={user}\nWorkingDirectory=-{here}\n# For the credentials of an object storage.\nEnvironmentFile=-{variables}\n\
         ExecStart={program} backup create -i {inventory}\n\
         ExecStart={program} backup prune -i {inventory} --keep 8 --keep-daily 14 --keep-weekly 8\nTimeoutStartSec=6h\n"
    );
    let timer = "[Timer]\nOnCalendar=00/6:00\nRandomizedDelaySec=10m\nPersistent=true\n\n[Install]\nWantedBy=timers.target\n";
    let name = cluster.replace(|c: char| !c.is_ascii_alphanumeric(), "-");
    let unit = directory.join(format!("rrecover-backup-{name}"));
    for (extension, text) in [("service", &*service), ("timer", timer)] {
        let path = unit.with_extension(extension);
        std::fs::write(&path, text).map_err(|error| unwritable(&path, &error))?;
    }
    Ok(quote(&unit.display().to_string()))
}

/// Where the keys of all clusters are. Not beside the inventory, which is often in Git.
fn keys_directory() -> Result<PathBuf, Failure> {
    let set = |name| std::env::var_os(name).map(PathBuf::from).filter(|path| path.is_absolute());
    let config = set("XDG_CONFIG_HOME").or_else(|| Some(set("HOME")?.join(".config")));
    let config = config
        .ok_or_else(|| refused("no key directory: set XDG_CONFIG_HOME or HOME to a full path"))?;
    Ok(config.join("rrecover/backup"))
}

fn private_directory(path: &Path) -> Result<(), Failure> {
    DirBuilder::new()
        .recursive(true)
        .mode(0o700)
        .create(path)
        .map_err(|error| unwritable(path, &error))
}

fn whole(path: impl AsRef<Path>) -> Result<PathBuf, Failure> {
    absolute(&path).map_err(|error| unwritable(path.as_ref(), &error))
}

/// Creates files, each with its text and mode: all of them or none.
fn create_all(files: &[(&PathBuf, &str, u32)]) -> Result<(), Failure> {
    for (at, (path, text, mode)) in files.iter().enumerate() {
        if let Err(failure) = create(path, text, *mode) {
            // No backup needs these yet, and they would be in the way of the next attempt.
            files[..at].iter().for_each(|(path, ..)| drop(std::fs::remove_file(path)));
            return Err(failure.hint("no keys were kept"));
        }
    }
    Ok(())
}

fn create(path: &Path, text: &str, mode: u32) -> Result<(), Failure> {
    let file = OpenOptions::new().write(true).create_new(true).mode(mode).open(path);
    let written =
        file.and_then(|mut file| file.write_all(text.as_bytes()).and_then(|()| file.sync_all()));
    written.map_err(|error| unwritable(path, &error))
}

fn unwritable(path: &Path, error: &std::io::Error) -> Failure {
    Failure::new(Kind::Usage, format!("cannot write `{}`: {error}", path.display()))
}

fn refused(message: &str) -> Failure {
    Failure::new(Kind::Usage, message).hint("no keys or configuration were written")
}
