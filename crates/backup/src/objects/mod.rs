//! Lists, compares and restores Kubernetes objects, through the live cluster's API server or a sandbox's.

mod apply;
mod chosen;
mod content;
mod difference;
mod inventory;
mod kinds;
mod managers;
mod owners_and_status;
mod paging;
mod plan;
mod read;
mod readiness;
mod request;
mod restore;
mod restore_plan;
mod volumes;

pub use chosen::{Chosen, Selection};
pub use difference::{Comparison, Difference, Object};
pub use inventory::Inventory;
pub use kinds::{Kind, kinds};
pub use restore::ObjectRestore;

use super::{Host, Twin, TwinError};
use paging::Page;
use read::{Take, answers};
use rrecover_base::quote;
use rrecover_clients::kubectl::CLIENT;
use rrecover_probe::{LookError, client_script};
use rrecover_shell::COMMON;
use rrecover_ssh::files::words;
use rrecover_ssh::{Command, Input, Output, Sink, TransportError};
use rrecover_state::kube::paths::KubePaths;
use rrecover_state::layout::KubeLayout;
use rrecover_state::paths::EtcdPaths;
use serde_json::{Value, json};
use std::time::Duration;
use tokio::sync::mpsc::channel;

const LIST: &str = concat!(include_str!("proxy.sh"), include_str!("list.sh"));

/// For all objects of a large cluster.
const DEADLINE: Duration = Duration::from_secs(3600);
/// Pieces that wait to be read.
const AHEAD: usize = 16;

/// Whose API server is asked.
#[derive(Debug)]
pub enum Api<'a> {
    /// That of a snapshot.
    Twin(&'a Twin),
    /// That of a live control plane.
    Living(Living<'a>),
}

/// A control plane that is asked for its own API server.
#[derive(Debug, Clone, Copy)]
pub struct Living<'a> {
    /// The way to it.
    pub host: &'a Host,
    /// Where etcd is on it.
    pub etcd: &'a EtcdPaths,
    /// Where Kubernetes is on it.
    pub kube: &'a KubePaths,
}

/// Why it is not known what there is.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ReadError {
    /// The host was not reached, or was lost.
    #[error(transparent)]
    Transport(#[from] TransportError),
    /// The sandbox ended.
    #[error(transparent)]
    Twin(#[from] TwinError),
    /// There is no answer that can be read.
    #[error("cannot list the objects of {of}: {reason}")]
    Answer {
        /// Whose API server.
        of: String,
        /// What it said instead.
        reason: String,
    },
}

impl Api<'_> {
    /// Asks for each path, and hands every element of the answers to `taker`, one at a time.
    async fn read<T: Take>(&self, paths: &[String], mut taker: T) -> Result<T, ReadError> {
        let mut pages = Vec::from_iter(paths.iter().map(|it| Page::first(it)));
        while !pages.is_empty() {
            (taker, pages) = self.read_pages(pages, taker).await?;
        }
        Ok(taker)
    }

    /// Reads one page of each list with one command, and returns the next pages.
    async fn read_pages<T: Take>(
        &self,
        pages: Vec<Page>,
        taker: T,
    ) -> Result<(T, Vec<Page>), ReadError> {
        let (pieces, received) = channel(AHEAD);
        let paths = Input::Bytes(pages.iter().map(Page::line).collect::<String>().into());
        let reading = tokio::task::spawn_blocking(move || answers(pages, received, taker));
        let list = format!("accept={}\n{LIST}", quote(T::ANSWER));
        let answer = |reason| ReadError::Answer { of: self.name(), reason };
        let output = match self {
            Self::Twin(twin) => {
                let client = "client() { kubectl \"$@\"; }\n";
                twin.run(&format!("{COMMON}{client}{list}"), paths, Sink::Pieces(pieces)).await?
            }
            Self::Living(living) => {
                living.run(&format!("{ROOM}{list}"), paths, Sink::Pieces(pieces)).await?
            }
        };
        if !output.success() {
            return Err(answer(words(&output)));
        }
        let read = reading.await.map_err(|error| answer(error.to_string()))?;
        read.map_err(|error| answer(error.to_string()))
    }

    /// For messages.
    fn name(&self) -> String {
        match self {
            Self::Twin(_) => "the snapshot's API server".to_owned(),
            Self::Living(living) => {
                format!("the API server on `{}`", living.host.connection.host())
            }
        }
    }
}

/// A memory for pages, in the namespace of the script.
const ROOM: &str =
    "mount --make-rprivate / && mount -t tmpfs -o mode=700 list /mnt && cd /mnt || exit\n";

impl Living<'_> {
    /// Runs a script that has `client`, Kubernetes' own client. What it leaves in memory or running goes with it.
    async fn run(
        &self,
        script: &str,
        stdin: Input,
        stdout: Sink,
    ) -> Result<Output, TransportError> {
        let declared = KubeLayout::declared(self.kube, &self.etcd.bin_dir);
        let start = client_script(
            &*self.host.connection,
            self.host.run_as.clone(),
            &declared,
            &self.etcd.unit,
        );
        let start = Box::pin(start).await.map_err(|error| match error {
            LookError::Transport(error) => error,
            other => TransportError::Local { what: "the probe".into(), reason: other.to_string() },
        })?;
        let settings = format!("{start}limit={}\n", DEADLINE.as_secs());
        let inside = quote(&format!("{settings}{CLIENT}{script}"));
        let command = Command::new(format!("exec unshare --mount --pid --fork sh -c {inside}"))
            .run_as(self.host.run_as.clone())
            .stdin(stdin)
            .stdout(stdout)
            .deadline(DEADLINE);
        self.host.connection.run(command).await
    }

    /// Has the API server take these objects, or only say whether it would; with `force`, also fields that others
    /// manage. Its words are the result.
    pub async fn apply(
        &self,
        objects: &[&Value],
        only_try: bool,
        force: bool,
    ) -> Result<Result<(), String>, ReadError> {
        if objects.is_empty() {
            return Ok(Ok(()));
        }
        let list = json!({"apiVersion": "v1", "kind": "List", "items": objects});
        let flags = [(only_try, " --dry-run=server"), (force, " --force-conflicts")];
        let flags = flags.iter().filter(|(on, _)| *on).map(|(_, flag)| *flag).collect::<String>();
        let mut apply =
            format!("client apply --server-side --field-manager=rrecover{flags} -f - || exit\n");
        let definitions = objects.iter().filter(|one| one["kind"] == "CustomResourceDefinition");
        for name in definitions.filter(|_| !only_try).map(|one| text(one, "/metadata/name")) {
            // Until then, nobody knows its objects.
            let wait = "client wait --for=condition=Established --timeout=60s crd";
            apply.push_str(&format!("{wait} {} || exit\n", quote(name)));
        }
        let output = self.run(&apply, Input::Bytes(list.to_string().into()), Sink::Capture).await?;
        Ok(if output.success() { Ok(()) } else { Err(output.stderr_text()) })
    }
}

/// A text of an object.
fn text<'a>(value: &'a Value, pointer: &str) -> &'a str {
    value.pointer(pointer).and_then(Value::as_str).unwrap_or_default()
}
