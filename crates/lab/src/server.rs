//! Builds and installs k3s and k0s, whose servers run etcd themselves.

use super::container::container;
use super::process::Process;
use super::{Flavour, LabError, Spec, cache, prerequisites};
use std::path::{Path, PathBuf};
use std::time::Duration;

/// 20 minutes on two idle processors.
const DEADLINE: Duration = Duration::from_secs(7200);

/// A program that is built from its Go module.
pub(super) struct Server {
    name: &'static str,
    build: &'static str,
    /// The newest that is a Go module, and what the program calls it. Releases have names that Go does not take.
    pub(super) version: &'static str,
    release: &'static str,
}

pub(super) const K3S: Server = Server {
    name: "k3s",
    build: include_str!("scripts/build-k3s.sh"),
    version: "v1.35.1-0.20260211145931-c5b158798933",
    release: "v1.35.1+k3s1",
};

const K0S: Server = Server {
    name: "k0s",
    build: include_str!("scripts/build-k0s.sh"),
    version: "v1.33.9-0.20260218131128-cd041608f44a",
    release: "v1.33.13+k0s.0",
};

impl Server {
    /// The one of a lab that is laid out so.
    pub(super) fn of(spec: &Spec) -> Option<Self> {
        match spec.flavour {
            Flavour::K3s => Some(K3S),
            Flavour::K0s => Some(K0S),
            _ => None,
        }
    }

    /// Puts the program on a host.
    pub(super) async fn install(&self, lab: &str, host: &str) -> Result<(), LabError> {
        let to = format!("{}:/usr/local/bin/{}", container(lab, host), self.name);
        let program = self.need().await?.join(self.name);
        Process::docker().arg("cp").arg(program).arg(to).output().await.map(drop)
    }

    /// The directory that holds the program.
    pub(super) async fn need(&self) -> Result<PathBuf, LabError> {
        let name = format!("{}-{}", self.name, cache::key(&[self.version, self.build]));
        cache::need(&name, async |place| self.make(place).await).await
    }

    async fn make(&self, place: &Path) -> Result<(), LabError> {
        tracing::info!(
            "building {} from its Go module; this is done once and takes at least 20 minutes",
            self.name
        );
        let work = cache::workbench()?;
        let out = work.path().join("out");
        compile(self.build, &[self.version, self.release], work.path(), &out).await?;
        std::fs::rename(&out, place).map_err(LabError::file("write", place))
    }
}

/// Runs a build script in the directory `work`. Its last argument is `out`, the directory for the binary.
pub(super) async fn compile(
    script: &'static str,
    arguments: &[&str],
    work: &Path,
    out: &Path,
) -> Result<(), LabError> {
    prerequisites::need_program("gcc", "gcc").await?;
    prerequisites::need_file("/usr/include/stdio.h", "libc6-dev").await?;
    let build = Process::new("nice").args(["sh", "-s"]).args(arguments).arg(out);
    build.directory(work).input(script).deadline(DEADLINE).output().await.map(drop)
}
