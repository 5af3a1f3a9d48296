//! Defines the shell and the basic tools that a lab's hosts can have, and builds those that Debian lacks.

use super::process::Process;
use super::{LabError, cache, prerequisites};
use serde::{Deserialize, Serialize};
use std::path::PathBuf;
use std::time::Duration;

const BUILD: &str = include_str!("scripts/build-uutils.sh");
/// Ten minutes on two idle processors.
const DEADLINE: Duration = Duration::from_hours(2);

/// The hosts' `sh`, `awk`, core utilities and `sudo`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, clap::ValueEnum)]
#[serde(rename_all = "snake_case")]
pub enum HostTools {
    /// dash, mawk, GNU coreutils and sudo
    #[default]
    Debian,
    /// bash as `sh`, and gawk, as on RHEL
    Bash,
    /// uutils and sudo-rs, as on Ubuntu 26.04
    Uutils,
}

impl HostTools {
    /// The packages that the host image needs for them.
    pub(super) fn packages(self) -> &'static [&'static str] {
        if self == Self::Bash { &["gawk"] } else { &[] }
    }

    /// The shell code that makes them the defaults in the host image.
    pub(super) fn setup(self) -> &'static str {
        match self {
            Self::Debian => "",
            Self::Bash => "ln -sf bash /usr/bin/sh\n",
            Self::Uutils => include_str!("scripts/use-uutils.sh"),
        }
    }

    /// Returns the directory with the binaries that [`Self::setup`] expects in `/opt/host-tools`, if any.
    pub(super) async fn binaries(self) -> Result<Option<PathBuf>, LabError> {
        if self != Self::Uutils {
            return Ok(None);
        }
        let name = format!("uutils-{}", cache::key(&[BUILD]));
        let built = cache::filled(&name, async |out| {
            prerequisites::need_file("/usr/include/security/pam_appl.h", "libpam0g-dev").await?;
            tracing::info!("building uutils and sudo-rs; this is done once and takes ten minutes");
            let build = Process::new("nice").args(["sh", "-s"]).directory(out);
            build.input(BUILD).deadline(DEADLINE).output().await.map(drop)
        });
        built.await.map(Some)
    }
}
