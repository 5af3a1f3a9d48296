//! `rrecover backup init`: creates the keys, the store and the configuration for one cluster's backups. With an existing
//! key file, it sets this machine up to continue them.

use super::store::{Located, SignerArgs, StoreArgs, inventories, must_exist, no_signer};
use super::units;
use crate::cli::files;
use clap::Args;
use rrecover_backup::settings::{
    CLUSTER, KEY_FILE, KEY_NAME, RECIPIENTS, SIGN_WITH, SIGNERS, STORE, keys_directory,
};
use rrecover_backup::{Backup, BackupError, KeyFile, NewKeys, Settings, Store, Trusted};
use rrecover_base::error::{Failure, Kind};
use rrecover_base::quote;
use rrecover_state::env_file::EnvFile;
use std::fs::{DirBuilder, OpenOptions};
use std::io::Write as _;
use std::os::unix::fs::{DirBuilderExt as _, OpenOptionsExt as _};
use std::path::{Component, Path, PathBuf, absolute};

/// The first line of the backup configuration.
const HEADER: &str = "# The settings of `rrecover backup` for this cluster. They hold no secret.\n";

/// The arguments of `rrecover backup init`.
#[derive(Debug, Args)]
pub(super) struct InitArgs {
    /// Where backups are kept: a directory, which is created, or `s3://BUCKET/PATH`, `gs://BUCKET/PATH` or
    /// `az://CONTAINER/PATH` with the storage's usual variables in the environment.
    #[arg(id = "new_store", value_name = "STORE", required_unless_present = "identity")]
    store: Option<String>,
    /// The cluster's name in the store [default: the name of the inventory's directory or file].
    #[arg(long, id = "new_cluster", value_name = "NAME")]
    cluster: Option<String>,
    /// Write the key file here [default: next to the signing key]. If it exists, continue its backups on this machine, and
    /// add the settings that it lacks.
    #[arg(long, value_name = "FILE")]
    identity: Option<PathBuf>,
    #[command(flatten)]
    signer: SignerArgs,
    /// The inventory; the backup configuration is written next to it.
    #[arg(short, long, value_name = "INVENTORY")]
    inventory: Vec<String>,
}

/// Sets backups up, and says what to keep where. It never replaces a key.
pub(super) async fn run(args: &InitArgs) -> Result<String, Failure> {
    let inventory = inventory(&args.inventory)?;
    let mut signers = Vec::new();
    if let Some(file) = &args.signer.signer {
        signers = Trusted::read(file)?.public_keys();
    }
    match (&args.identity, &args.store) {
        (Some(key), store) if store.is_none() || key.exists() => {
            complete(args, key, &signers).await
        }
        (_, store) => {
            create(args, (store.as_deref().unwrap_or_default(), &inventory), signers).await
        }
    }
}

/// The inventory that gets the backup configuration.
fn inventory(given: &[String]) -> Result<String, Failure> {
    must_exist(given)?;
    inventories(given).into_iter().find(|one| Path::new(one).exists()).ok_or_else(|| {
        refused("no inventory found; the backup configuration is stored next to the inventory")
            .hint("add `-i INVENTORY`, a file or a directory")
    })
}

async fn create(
    args: &InitArgs,
    (store, inventory): (&str, &str),
    mut signers: Vec<String>,
) -> Result<String, Failure> {
    let inventories = inventories(&args.inventory);
    let Settings { path: settings, default_name, .. } = Settings::of(&inventories)?;
    let cluster = args.cluster.clone().unwrap_or(default_name);
    if settings.exists() {
        return Err(refused(&format!("backups are already set up, in `{}`", settings.display()))
            .hint(
                "take a backup with `rrecover backup create`; to use another store, edit that file",
            )
            .hint("to continue them on a new machine, add `--identity FILE` with their key file"));
    }
    let keys = keys_of(&cluster)?;
    let identity = whole(args.identity.clone().unwrap_or_else(|| keys.join(KEY_NAME)))?;
    let signing = keys.join("signing");
    check_paths((args, store), &cluster, [&identity, &signing], &inventories)?;
    let place = tried_store((args, store), &cluster).await?;

    let new = NewKeys::generate()?;
    private_directory(&keys)?;
    signers.push(new.signer);
    let (sign_with, key) = (signing.display().to_string(), identity.display().to_string());
    let values = [&place, &cluster, &new.recipient, &signers.join(","), &sign_with, &key];
    let (mut file, mut all) = (EnvFile::parse(HEADER), Settings::default());
    for (name, value) in
        [STORE, CLUSTER, RECIPIENTS, SIGNERS, SIGN_WITH, KEY_FILE].into_iter().zip(values)
    {
        file.set(name, value);
        all = all.with(name, Some(value));
    }
    let text =
        KeyFile::new(&identity, new.identity.clone()).completed(&all).unwrap_or(new.identity);
    create_all(&[
        (&identity, text.expose(), 0o600),
        (&signing, new.signing.expose(), 0o600),
        (&settings, &file.render(), 0o644),
    ])?;
    let (units, inventory) =
        (units::write(&keys, (&place, &cluster), inventory)?, quote(inventory));
    Ok(format!(
        "The store `{place}` works. The cluster's name in the store is `{cluster}`.\n\n\
         {key}\n  decrypts the backups, and names the store: a restore needs only this file. Copy it to a safe place off the cluster.\n  Taking backups does not need the key, so you can then delete this copy.\n\
         {sign_with}\n  signs the backups, and stays on this machine.\n\
         {}\n  contains the backup configuration and the public keys. Keep this file with the inventory.\n\n\
         Take the first backup, and test it:\n  rrecover backup create -i {inventory}\n  rrecover backup verify -i {inventory} --identity {}\n{units}",
        settings.display(),
        quote(&key),
    ))
}

/// Continues the backups of an existing key file, and adds the settings to that file.
async fn complete(args: &InitArgs, key: &Path, signers: &[String]) -> Result<String, Failure> {
    let local =
        args.store.as_ref().filter(|store| !store.contains("://")).map(whole).transpose()?;
    let store = local.map(|path| path.display().to_string()).or_else(|| args.store.clone());
    let given = StoreArgs::new(store.as_deref(), args.cluster.as_deref(), Some(key));
    let located = given.locate(&args.inventory)?;
    // With a store, the command may be meant for a second cluster, which must not write into the first one's backups.
    let is_unnamed = store.is_some() && args.cluster.is_none() && !located.settings.path.exists();
    let named = located.key.as_ref().and_then(KeyFile::cluster);
    if let Some(cluster) = named.filter(|named| is_unnamed || *named != located.cluster) {
        return Err(refused(&format!(
            "`{}` exists, and is the key file of `{cluster}`",
            key.display()
        ))
        .hint("for another cluster, name a new key file with `--identity FILE`")
        .hint(format!(
            "to continue the backups of that cluster, add `--cluster {}`",
            quote(&cluster)
        )));
    }
    let said = resume(&located, &args.inventory, signers).await?;
    let Located { settings, key: file, .. } = given.locate(&args.inventory)?;
    let Some(text) = file.and_then(|file| file.completed(&settings)).filter(|_| key.is_file())
    else {
        return Ok(said);
    };
    files::replace(key, text.expose().as_bytes(), files::PRIVATE)?;
    Ok(format!(
        "{said}\n\n`{}` now names the store and the signers: a restore needs only this file. Replace your other copies of it.",
        key.display()
    ))
}

/// Gives this machine a signing key unless it has one, has every copy of the key file trust that key and `more`, and
/// writes the configuration and the units. Returns what to tell the operator.
pub(super) async fn resume(
    located: &Located,
    given: &[String],
    more: &[String],
) -> Result<String, Failure> {
    let (Located { place, cluster, settings, key: Some(key) }, inventory) =
        (located, inventory(given)?)
    else {
        return Err(refused("backups can be continued only with their key file"));
    };
    let store = Store::for_writing(place, cluster).await?;
    let mut signers = located.signers(&store).await?;
    let recipients = settings.get(RECIPIENTS).unwrap_or_else(|| key.recipients());
    must_decrypt(key, &store, &recipients).await?;
    if signers.is_empty() && more.is_empty() {
        return Err(no_signer().hint(format!(
            "`{}` is not overwritten; for new keys, name another file",
            key.path.display()
        )));
    }
    let keys = keys_of(cluster)?;
    let own = settings.get(SIGN_WITH).map(PathBuf::from).filter(|path| path.exists());
    let signing = own.unwrap_or_else(|| keys.join("signing"));
    private_directory(&keys)?;
    if !signing.exists() {
        create_file(&signing, NewKeys::generate()?.signing.expose(), 0o600)?;
    }
    let own = Trusted::of(&*super::create::signing_key(&signing)?).public_keys();
    signers.extend(
        more.iter().chain(&own).filter(|one| !signers.contains(one)).cloned().collect::<Vec<_>>(),
    );
    for signer in &signers {
        key.endorse(&store, signer).await?;
    }
    let mut file =
        if settings.path.exists() { settings.file.clone() } else { EnvFile::parse(HEADER) };
    let values = [place, cluster, &recipients, &signers.join(","), &signing.display().to_string()];
    [STORE, CLUSTER, RECIPIENTS, SIGNERS, SIGN_WITH]
        .into_iter()
        .zip(values)
        .for_each(|(name, value)| file.set(name, value));
    files::replace(&settings.path, file.render().as_bytes(), files::PUBLIC)?;
    Ok(format!(
        "This machine continues the backups of `{cluster}` in `{place}`, and signs them with {}. Older backups stay trusted.\n\
         The configuration is in {}.\n{}",
        signing.display(),
        settings.path.display(),
        units::write(&keys, (place, cluster), &inventory)?
    ))
}

/// Refuses a key file that would not decrypt the new backups, or does not decrypt the newest one.
async fn must_decrypt(key: &KeyFile, store: &Store, recipients: &str) -> Result<(), Failure> {
    let (identities, own) = (key.identities()?, key.recipients());
    let other = || {
        refused(&format!(
            "`{}` exists, and is not the key of the backups of `{}`",
            key.path.display(),
            store.cluster()
        ))
    };
    if !own.is_empty() && !own.split(' ').any(|one| recipients.contains(one)) {
        return Err(other());
    }
    let backup = match Backup::newest(store, None, |_, _| ()).await {
        Err(BackupError::None { .. }) => return Ok(()),
        found => found?,
    };
    let Some(smallest) = backup.manifest.parts.iter().min_by_key(|part| part.stored_bytes) else {
        return Ok(());
    };
    match backup.fetch(smallest, &identities, &mut tokio::io::sink()).await {
        Err(BackupError::WrongKey { .. }) => Err(other()),
        _ => Ok(()),
    }
}

/// Refuses a name that cannot be a directory's, keys that exist, and paths that would break the inventory.
fn check_paths(
    (args, store): (&InitArgs, &str),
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
    if !store.contains("://") {
        must_be_outside(&whole(store)?.join(cluster), inventories)?;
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
async fn tried_store((args, store): (&InitArgs, &str), cluster: &str) -> Result<String, Failure> {
    let mut place = store.to_owned();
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
            )
            .hint("to continue those backups, add `--identity FILE` with their key file"));
    }
    Ok(place)
}

/// The directory of a cluster's keys and units.
fn keys_of(cluster: &str) -> Result<PathBuf, Failure> {
    let all = keys_directory()
        .ok_or_else(|| refused("no key directory: set XDG_CONFIG_HOME or HOME to a full path"))?;
    Ok(all.join(cluster))
}

fn private_directory(path: &Path) -> Result<(), Failure> {
    DirBuilder::new()
        .recursive(true)
        .mode(0o700)
        .create(path)
        .map_err(|error| unwritable(path, &error))
}

/// Makes a path absolute, without `..`: the directory that it leads through may not exist on another machine.
pub(super) fn whole(path: impl AsRef<Path>) -> Result<PathBuf, Failure> {
    let mut whole = PathBuf::new();
    for part in absolute(&path).map_err(|error| unwritable(path.as_ref(), &error))?.components() {
        if part == Component::ParentDir {
            whole = whole.canonicalize().unwrap_or(whole);
            whole.pop();
        } else {
            whole.push(part);
        }
    }
    Ok(whole)
}

/// Creates files, each with its text and mode: all of them or none.
fn create_all(files: &[(&PathBuf, &str, u32)]) -> Result<(), Failure> {
    for (at, (path, text, mode)) in files.iter().enumerate() {
        if let Err(failure) = create_file(path, text, *mode) {
            // No backup needs these yet, and they would be in the way of the next attempt.
            files[..at].iter().for_each(|(path, ..)| drop(std::fs::remove_file(path)));
            return Err(failure.hint("no keys were kept"));
        }
    }
    Ok(())
}

fn create_file(path: &Path, text: &str, mode: u32) -> Result<(), Failure> {
    let file = OpenOptions::new().write(true).create_new(true).mode(mode).open(path);
    let written =
        file.and_then(|mut file| file.write_all(text.as_bytes()).and_then(|()| file.sync_all()));
    written.map_err(|error| unwritable(path, &error))
}

pub(super) fn unwritable(path: &Path, error: &std::io::Error) -> Failure {
    Failure::new(Kind::Usage, format!("cannot write `{}`: {error}", path.display()))
}

fn refused(message: &str) -> Failure {
    Failure::new(Kind::Usage, message).hint("no keys or configuration were written")
}
