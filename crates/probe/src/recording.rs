//! Records the raw answers of a lab's host, and runs the readers on them again, so that recorded tests cover all parsing.
//!
//! A recording has the host's keys. So only a binary with the feature `test-hosts` can write one.

use crate::collector::Transcript;
use crate::host::Look;
use crate::kube::Kubernetes;
use crate::{ProbeHost, ProbeLimits};
use rrecover_state::status::{HostStatus, Reach};
use serde::{Deserialize, Serialize};
use std::path::PathBuf;

/// The inputs of one host's readers.
#[derive(Serialize, Deserialize)]
pub struct Recording {
    pub(crate) target: ProbeHost,
    pub(crate) limits: ProbeLimits,
    pub(crate) transcript: Transcript,
}

/// Returns the directory that gets the last probe of each host, if one is wanted.
pub(crate) fn directory() -> Option<PathBuf> {
    std::env::var_os("RRECOVER_LAB_RECORDINGS")
        .filter(|_| cfg!(feature = "test-hosts"))
        .map(Into::into)
}

impl Recording {
    /// Writes `HOST.json`. The tool that has asked for it notices a missing file.
    pub(crate) fn save(&self) {
        if let (Some(directory), Ok(text)) = (directory(), serde_json::to_vec(self)) {
            drop(std::fs::write(directory.join(format!("{}.json", self.target.name)), text));
        }
    }

    /// Returns what the readers find, which lacks all that is asked over the network; `None` if the probe had failed.
    pub fn replay(&self) -> Option<HostStatus> {
        let Self { target, limits, transcript } = self;
        let mut status = HostStatus::unseen(Reach::Reached);
        if target.etcd {
            let look = transcript.read(&target.name, |host| Look::read(host, &target.paths))?;
            status.etcd = Some(look.etcd);
        }
        if let Some(paths) = &target.kube {
            let reader = Kubernetes::new((paths, &target.paths), limits, Some(&target.api_servers));
            status.kube = Some(Ok(transcript.read(&target.name, |host| reader.read(host))?));
        }
        Some(status)
    }
}
