//! Refuses to restore data that the hosts could not decrypt: with a server's token, or the API servers' encryption keys.

use super::consent::ended;
use super::preflight::output;
use super::run::Run;
use indexmap::{IndexMap, IndexSet};
use rrecover_backup::{Temporary, files_in, manifest_of};
use rrecover_base::error::{Failure, Kind};
use rrecover_base::etcd_data::SnapshotFile;
use rrecover_base::quote;
use rrecover_base::redact::Secret;
use rrecover_decisions::decision::{Action, Decision};
use rrecover_formats::snapshot_file::bolt::{BoltError, Database};
use rrecover_formats::{kube_object, sqlite};
use rrecover_probe::server_with_tokens;
use rrecover_ssh::{Output, Pool};
use rrecover_state::kube::encryption;
use rrecover_state::kube::encryption::{IDENTITY, Rules};
use rrecover_state::kube::last_ran::digest;
use rrecover_state::kube::manifest::PodManifest;
use rrecover_state::repair::{REPAIR, RepairAction};
use rrecover_state::status::ClusterStatus;
use std::path::Path;

/// The names with which the operator overrides each check.
const TOKEN: &str = "token";
const ENCRYPTION: &str = "encryption";

/// What the data to restore is encrypted with.
#[derive(Debug, Default)]
struct Needed {
    /// The keys that hold the servers' CAs and credentials, each of which is named after a token.
    bootstrap: Vec<String>,
    /// Whether any object is encrypted.
    is_encrypted: bool,
    /// Each resource, with each of the API servers' keys that its objects have, as `PROVIDER:NAME`.
    encryption: IndexSet<(String, String)>,
}

impl Run {
    /// Compares the data that a decision restores with the hosts. `changed` is true if an earlier round has changed any.
    ///
    /// # Errors
    /// A host is known to lack a key, and the operator has not overridden that check.
    pub(super) async fn check_keys(
        &self,
        pool: &Pool,
        (decision, status): (&Decision, &ClusterStatus),
        snapshot: Option<&SnapshotFile>,
        changed: bool,
    ) -> Result<(), Failure> {
        let has_kubernetes = status.hosts.values().any(|host| host.kube().is_some());
        let snapshot = snapshot.filter(|_| has_kubernetes && restores_snapshot(decision));
        let needed = match snapshot {
            Some(file) => of_snapshot(file)?,
            None => of_sqlite(decision).await?,
        };
        let (name, what, causes) = if needed.bootstrap.is_empty() {
            let causes = other_encryption(pool, (decision, status), snapshot, &needed).await;
            let what = "add the missing keys to each encryption configuration, before any key of the same name";
            (ENCRYPTION, what, causes)
        } else {
            // The API servers' keys are in the bootstrap data.
            let what = "give the servers the settings of that time: the token also belongs in `server/token`, and on the agents";
            (TOKEN, what, other_tokens(pool, (decision, status), &needed).await)
        };
        if causes.is_empty() || self.session.confirmed_repairs.iter().any(|it| it == name) {
            return Ok(());
        }
        let failure =
            ended(changed, "refused (I-35): the hosts cannot decrypt the data to restore");
        Err(Failure { causes, ..failure }
            .hint(format!("use a later backup, or {what}; `rrecover backup fetch` unpacks the hosts' files of a backup"))
            .hint(format!("to restore the data anyway: `-e {REPAIR}={name}`")))
    }
}

fn restores_snapshot(decision: &Decision) -> bool {
    let etcd = &decision.etcd;
    decision.action == Action::Restore
        && (etcd.restore.iter().any(|it| it.snapshot.is_some())
            || etcd.embedded.iter().any(|it| it.snapshot.is_some()))
}

fn unreadable(path: &str, why: impl std::fmt::Display) -> Failure {
    Failure::new(Kind::Refused, format!("`{path}` {why}")).hint("use another backup or snapshot")
}

fn of_snapshot(snapshot: &SnapshotFile) -> Result<Needed, Failure> {
    let read = || {
        let file = std::fs::File::open(&snapshot.path);
        let file = file.map_err(|error| BoltError::Read(error.to_string()))?;
        let mut names = IndexMap::new();
        Database::open(&file, snapshot.bytes)?.revisions("/", |key, value| {
            match value {
                Some(value) => names.insert(key, kube_object::encryption_key(&value)),
                None => names.swap_remove(&key),
            };
        })?;
        let need = |(key, name): (&String, &Option<String>)| {
            (encryption::resource_of(key), name.clone().unwrap_or_else(|| IDENTITY.to_owned()))
        };
        let bootstrap =
            names.keys().filter(|key| key.starts_with("/bootstrap/")).cloned().collect();
        let is_encrypted = names.values().any(Option::is_some);
        Ok(Needed { bootstrap, is_encrypted, encryption: names.iter().map(need).collect() })
    };
    read()
        .map_err(|error: BoltError| unreadable(&snapshot.path, format!("cannot be read: {error}")))
}

/// Returns nothing for a decision that restores no SQLite database.
async fn of_sqlite(decision: &Decision) -> Result<Needed, Failure> {
    let Some(RepairAction::Database { archive, .. }) = decision.repairs.first().map(|it| &it.fix)
    else {
        return Ok(Needed::default());
    };
    let directory = Temporary::new()?;
    let found = sqlite::unpack(archive.as_ref(), directory.path()).await;
    let found = found.map_err(|why| unreadable(archive, why))?;
    let (bootstrap, is_encrypted) = (found.bootstrap_keys, found.is_encrypted);
    Ok(Needed { bootstrap, is_encrypted, ..Needed::default() })
}

/// Describes each server that would start with another token, or without encryption.
async fn other_tokens(
    pool: &Pool,
    (decision, status): (&Decision, &ClusterStatus),
    needed: &Needed,
) -> Vec<String> {
    let mut causes = Vec::new();
    for (name, server) in status.hosts.iter().filter_map(|(name, it)| Some((name, it.server()?))) {
        let joins = decision.etcd.embedded.iter().any(|it| it.join.contains(name));
        if !joins && decision.etcd.retire.contains(name) {
            continue;
        }
        let read = async {
            server_with_tokens(&*pool.connect(name).await?, pool.run_as(name), &server.unit).await
        };
        let Ok((layout, [own, stored])) = read.await else {
            causes.push(format!("the token of {name} cannot be read"));
            continue;
        };
        let fits = |token: &Secret| {
            bootstrap_keys(token.expose()).iter().any(|it| needed.bootstrap.contains(it))
        };
        if needed.is_encrypted && !layout.encrypts {
            causes.push(format!(
                "the data has encrypted Secrets, but {name} has encryption turned off"
            ));
        }
        // A server that joins the restored one also uses the token that it has stored.
        if !own.iter().chain(stored.iter().filter(|_| joins)).all(fits) {
            causes.push(format!("the data is encrypted with another token than that of {name}"));
        }
    }
    causes
}

/// Returns the names that a token's key may have in the datastore. A server also migrates the keys that old versions
/// derived from the whole token, or from none.
fn bootstrap_keys(token: &str) -> [String; 3] {
    let credentials = token.strip_prefix("K10").and_then(|it| it.split_once("::")).map(|it| it.1);
    let password = credentials.map_or(token, |it| it.split_once(':').map_or(it, |it| it.1));
    [password, token, ""].map(|it| format!("/bootstrap/{:.12}", digest(it)))
}

/// Describes what each API server's configuration lacks. One that cannot be read is a fault of its own.
async fn other_encryption(
    pool: &Pool,
    (decision, status): (&Decision, &ClusterStatus),
    snapshot: Option<&SnapshotFile>,
    needed: &Needed,
) -> Vec<String> {
    let Some(snapshot) = snapshot else { return Vec::new() };
    let (saved, mut causes) = (saved_keys(snapshot), Vec::new());
    let joins =
        |host: &String| decision.kube.iter().flat_map(|it| &it.joining).any(|it| it.host == *host);
    for (name, host) in status.hosts.iter().filter(|(name, _)| !joins(name)) {
        let Some(pod) = host.kube().and_then(|it| api_server(&it.facts.pods.manifests)) else {
            continue;
        };
        let (place, own) = if let Some(path) = encryption::configuration(pod) {
            let text = output(pool, name, format!("cat -- {}", quote(&path))).await;
            (path, text.filter(Output::success).and_then(|it| Rules::parse(&it.stdout_text())))
        } else {
            let has_none = !pod.flags.contains_key(encryption::FLAG);
            ("the API server".to_owned(), has_none.then(Rules::default))
        };
        let lacking = needed.encryption.iter().filter_map(|it| own.as_ref()?.lacks(it, &saved));
        causes.extend(lacking.map(|what| format!("{place} on {name} {what}")));
    }
    causes
}

/// Returns the manifest of an API server that is configured by flags.
fn api_server<'a>(pods: impl IntoIterator<Item = &'a PodManifest>) -> Option<&'a PodManifest> {
    pods.into_iter().find(|it| it.name == "kube-apiserver" && it.flags.contains_key("etcd-servers"))
}

/// Returns each control plane's keys at the time of the snapshot, if it is from a backup.
fn saved_keys(snapshot: &SnapshotFile) -> Vec<Rules> {
    let backup = manifest_of(snapshot).zip(Path::new(&snapshot.path).parent());
    let archives = backup.map(|(manifest, directory)| files_in(&manifest, directory));
    let keys = archives.into_iter().flatten().filter_map(|archive| {
        let path = encryption::configuration(api_server(archive.pods())?)?;
        Rules::parse(archive.contents.get(&path)?.text.as_ref()?)
    });
    keys.collect()
}
