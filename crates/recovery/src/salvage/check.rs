//! Lets Kubernetes read every object of a salvage with holes in a sandbox, before anything is changed. One object that
//! it cannot decode would fail every list of that kind.

use crate::consent::ended;
use crate::run::Run;
use rrecover_backup::{Api, BorrowedEtcd, Host, Inventory, Material, Temporary, Twin};
use rrecover_base::error::Failure;
use rrecover_decisions::decision::{Decision, SalvagePlan};
use rrecover_formats::sqlite;
use rrecover_playbook::plan::Plan;
use rrecover_ssh::Pool;
use rrecover_state::repair::REPAIR;
use std::fmt::Display;
use std::path::{Path, PathBuf};

/// The name with which the operator goes on without this check.
const UNREAD: &str = "unread";

fn text(error: impl Display) -> String {
    error.to_string()
}

impl Run {
    /// Checks the salvage of a decision, if it has one. `changed` is true if an earlier round has changed hosts.
    ///
    /// # Errors
    /// The plan lacks the steps of a salvage, or Kubernetes cannot read the objects.
    pub(crate) async fn check_salvage(
        &self,
        pool: &Pool,
        (plan, decision): (&Plan, &Decision),
        changed: bool,
    ) -> Result<(), Failure> {
        let Some(salvage) = &decision.etcd.salvage else { return Ok(()) };
        let mut tasks = plan.plays.iter().flat_map(|play| play.tasks());
        if !tasks.any(|task| task.module == "salvage") {
            return Err(ended(
                changed,
                "refused (P13): the data needs a salvage, for which this playbook has no steps",
            )
            .hint("run the built-in `recover-control-plane`, without `--tags`"));
        }
        let Some(host) =
            salvage.hold.iter().find(|it| **it == salvage.host).or(salvage.hold.first())
        else {
            return Ok(());
        };
        if self.session.confirmed_repairs.iter().any(|it| it == UNREAD) {
            return Ok(());
        }
        self.operator.busy("Reading the salvaged objects in a sandbox");
        let causes = match self.read_objects(pool, host, decision, salvage).await {
            Ok(found) if found.unread.is_empty() && found.counts.contains_key("Namespace") => {
                self.notice(&format!(
                    "in a sandbox, Kubernetes reads all {} salvaged objects",
                    found.len()
                ));
                return Ok(());
            }
            Ok(found) if found.unread.is_empty() => vec!["there is no namespace".to_owned()],
            Ok(found) => found.unread.iter().map(|(kind, why)| format!("{kind}: {why}")).collect(),
            Err(why) => vec![why],
        };
        let failure = ended(changed, "refused (P13): Kubernetes cannot read every salvaged object");
        Err(Failure { causes, ..failure }
            .hint("to leave out a key that an error or the report names: `-e rr_salvage_omit=KEY`")
            .hint(format!("if only the sandbox is at fault, as without a conversion webhook or a KMS: `-e {REPAIR}={UNREAD}`")))
    }

    async fn read_objects(
        &self,
        pool: &Pool,
        name: &str,
        decision: &Decision,
        salvage: &SalvagePlan,
    ) -> Result<Inventory, String> {
        let host =
            Host { connection: pool.connect(name).await.map_err(text)?, run_as: pool.run_as(name) };
        let conventions = decision.distribution.conventions();
        let server = conventions
            .server
            .as_ref()
            .map(|it| it.unit)
            .zip(rrecover_shell::Scripts::of(decision.distribution).salvage);
        let directory = Temporary::new().map_err(|failure| failure.message)?;
        let mut path = PathBuf::from(&salvage.salvaged.snapshot.path);
        if server.is_some() {
            path =
                as_sqlite(path, salvage.server.is_some(), directory.path()).await.map_err(text)?;
        }
        let file = tokio::fs::File::open(path).await.map_err(text)?;
        let bytes = file.metadata().await.map_err(text)?.len();
        let twin = if let Some(server) = server {
            Twin::open_server(host, server, bytes, file).await
        } else {
            let etcd = self.session.paths(name).map_err(|it| it.in_one_line())?;
            let kube = self.session.kube_paths(name).map_err(|it| it.in_one_line())?;
            let members = self.session.etcd_hosts().map_err(|it| it.in_one_line())?;
            let borrowed = match BorrowedEtcd::for_host(&host, &etcd, pool, &members).await {
                Ok(borrowed) => borrowed,
                Err(why) => {
                    let source = decision.etcd.restore.as_ref().and_then(|it| it.tool_from.clone());
                    let source = source.ok_or(&why)?;
                    let archives = source.archives.into_iter().map(PathBuf::from).collect();
                    let saved = BorrowedEtcd::from_archives(archives, source.version).await;
                    Some(saved.map_err(|failure| failure.message)?.ok_or(why)?)
                }
            };
            Twin::open(
                host,
                (&etcd, &kube),
                borrowed.as_ref(),
                Material { keys: 0, snapshot: bytes, host_keys: true },
                file,
            )
            .await
        };
        let twin = twin.map_err(text)?;
        let found = Inventory::of(&Api::Twin(&twin)).await;
        twin.close().await.map_err(text)?;
        found.map_err(text)
    }
}

/// A server has no etcd of its own to start, so its sandbox always gets SQLite.
async fn as_sqlite(
    path: PathBuf,
    is_archive: bool,
    directory: &Path,
) -> Result<PathBuf, sqlite::Error> {
    if is_archive {
        return Ok(sqlite::unpack(&path, directory).await?.path);
    }
    let into = directory.join(sqlite::FILES[0]);
    let convert = move || sqlite::Writer::create(&into)?.copy_snapshot(&path).map(|()| into);
    tokio::task::spawn_blocking(convert).await.map_err(std::io::Error::from)?
}
