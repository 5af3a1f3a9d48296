//! Defines the state of a systemd service, and how a process exited.

use serde::{Deserialize, Serialize};
use std::fmt;

/// The status of a process that was killed, for an unknown reason.
pub const KILLED: &str = "signal KILL";

/// The status of a process that was killed for lack of memory, if the kernel's report is gone.
pub const OUT_OF_MEMORY: &str = "out of memory";

/// The status of a process that has reached the limit of its container or unit.
pub const AT_MEMORY_LIMIT: &str = "killed by the kernel at its memory limit";

/// The status of a process that the kernel has killed to free memory for others.
pub const HOST_OUT_OF_MEMORY: &str = "killed by the kernel, because the host is out of memory";

/// The systemd unit of the kubelet, the container runtime, etcd or a server.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Service {
    /// systemd's `UnitFileState`, such as `enabled` or `masked`.
    pub enabled: String,
    /// How often systemd has restarted the unit since it was last started by hand.
    pub restarts: u32,
    pub exit: Option<Exit>,
    /// The files without which the service cannot work, its binary first.
    pub needs: Vec<String>,
    /// The unit files and the optional configuration files.
    pub reads: Vec<String>,
    /// The binaries with which a runtime starts containers, such as runc. One that was not found has only its name.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub helpers: Vec<String>,
    /// The drop-ins that systemd has not loaded yet.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub unloaded: Vec<String>,
    /// When the process started, in seconds since 1970.
    pub started: Option<i64>,
    /// All flags that the binary does not know. Its error names only the first.
    pub unknown_flags: Vec<String>,
}

/// How and why a process last exited.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Exit {
    /// `exit code 1`, `signal KILL`, or why the kernel has killed it; `None` if the status is not recorded.
    pub status: Option<String>,
    /// The message of the fatal error or panic, or else of the last error.
    pub error: Option<String>,
}

impl Exit {
    /// Whether the kernel has killed the process for lack of memory.
    pub fn lacked_memory(&self) -> bool {
        [OUT_OF_MEMORY, AT_MEMORY_LIMIT, HOST_OUT_OF_MEMORY].iter().any(|it| self.has_status(it))
    }

    pub fn has_status(&self, status: &str) -> bool {
        self.status.as_deref() == Some(status)
    }
}

/// `listen tcp :6443: address already in use (exit code 1)`
impl fmt::Display for Exit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let is_explained = self.lacked_memory() && !self.has_status(OUT_OF_MEMORY);
        if let Some(reason) = self.status.as_ref().filter(|_| is_explained) {
            return f.write_str(reason);
        }
        f.write_str(self.error.as_deref().unwrap_or("no error was logged"))?;
        self.status.iter().try_for_each(|status| write!(f, " ({status})"))
    }
}
