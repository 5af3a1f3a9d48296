//! Defines the raw data that the layout probe reports about a host's units and files.

use crate::kube::layout::KubeLayout;
use indexmap::IndexMap;

/// The raw results of the layout probe on one host.
#[derive(Debug, Clone, Default)]
pub struct Facts {
    /// The host name, from `uname -n`.
    pub hostname: String,
    /// The CPU architecture, from `uname -m`.
    pub architecture: String,
    /// The content of `/etc/machine-id`.
    pub machine_id: String,
    /// The source address of the default route.
    pub address: Option<String>,
    /// The binaries in `PATH`, by name.
    pub binaries: IndexMap<String, String>,
    /// The loaded systemd units that might be etcd services, by name without `.service`.
    pub units: IndexMap<String, UnitFacts>,
    /// The files that were read, by path.
    pub files: IndexMap<String, File>,
    /// The layout of Kubernetes, if etcd may be a static pod.
    pub kubernetes: Option<Box<KubeLayout>>,
    /// The directories of etcd's data and certificates, if it is embedded in a server whose data directory was changed.
    pub of_server: Option<[String; 2]>,
}

#[derive(Debug, Clone, Default)]
pub struct UnitFacts {
    /// The paths of the unit file and its drop-ins, in the order in which systemd applies them.
    pub files: Vec<String>,
    /// The PID of the unit's main process; `None` if the unit is stopped.
    pub pid: Option<u32>,
}

/// The first of 256 private-use characters that stand for single bytes, so that an edit keeps every other byte.
const RAW_BYTES: u32 = 0x10_ff00;

/// A file on a host. It may hold secrets, so `Debug` leaves out its content.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct File {
    /// The file's content; empty for a binary. A byte that is not UTF-8 is a private-use character, see [`RAW_BYTES`].
    pub text: String,
    /// The file's octal mode, owner and group; `None` if the file does not exist yet.
    pub permissions: Option<[String; 3]>,
}

impl std::fmt::Debug for File {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "File({} bytes)", self.text.len())
    }
}

impl File {
    /// Creates a file from content in any ASCII-compatible encoding.
    pub fn new(bytes: &[u8], permissions: Option<[String; 3]>) -> Self {
        let mut text = String::with_capacity(bytes.len());
        for chunk in bytes.utf8_chunks() {
            text.push_str(chunk.valid());
            text.extend(
                chunk.invalid().iter().filter_map(|it| char::from_u32(RAW_BYTES + u32::from(*it))),
            );
        }
        Self { text, permissions }
    }

    /// Returns the content in its original encoding.
    pub fn bytes(&self) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(self.text.len());
        for character in self.text.chars() {
            match u32::from(character).checked_sub(RAW_BYTES).and_then(|it| u8::try_from(it).ok()) {
                Some(byte) => bytes.push(byte),
                None => bytes.extend(character.encode_utf8(&mut [0; 4]).bytes()),
            }
        }
        bytes
    }
}

impl Facts {
    /// Returns the sorted paths of the files that match `pattern`, which may contain one `*`.
    pub(super) fn matching(&self, pattern: &str) -> Vec<String> {
        let matches = |path: &&String| match pattern.split_once('*') {
            Some((start, end)) => path.starts_with(start) && path.ends_with(end),
            None => *path == pattern,
        };
        let mut paths: Vec<String> = self.files.keys().filter(matches).cloned().collect();
        paths.sort();
        paths
    }
}
