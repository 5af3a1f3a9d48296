//! Locates and reads the local content that is sent to a host.

use super::{Args, Context, ModuleError};
use bytes::Bytes;
use md5::Md5;
use rrecover_ssh::Input;
use sha1::Sha1;
use sha2::{Digest, Sha256};
use std::collections::HashMap;
use std::io::Read;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::{LazyLock, Mutex, PoisonError};
use std::thread::ScopedJoinHandle;

/// Files larger than this are not shown line by line.
pub const LARGEST_DIFF: u64 = 104_448;

/// From so many bytes on a file is read piece by piece, and its digests are kept in mind.
const LARGE: u64 = 1 << 20;

/// What a file begins with that Ansible Vault encrypted.
const VAULT: &[u8] = b"$ANSIBLE_VAULT;";

/// What is to stand in a file.
#[derive(Debug, Clone)]
pub enum Source {
    /// These bytes.
    Bytes(Bytes),
    /// What was encrypted: it is not shown.
    Opened(Bytes),
    /// A local file.
    File(PathBuf),
}

/// Digests of a content, hexadecimal.
#[derive(Debug, Clone)]
pub struct Digests {
    /// What is compared with the host's file.
    pub sha256: String,
    /// Ansible's `checksum`.
    pub sha1: String,
    /// Ansible's `md5sum`.
    pub md5: String,
}

/// What tells one state of a file from another: device, inode, size and time of its last change.
type State = (u64, u64, u64, (i64, i64));

/// The digests of large files. Every host of a task asks for the same.
static KNOWN: LazyLock<Mutex<HashMap<State, Digests>>> = LazyLock::new(Mutex::default);

impl Digests {
    fn of_file(path: &Path) -> Result<Self, ModuleError> {
        let data = std::fs::metadata(path).map_err(|e| unreadable(path, &e))?;
        if data.len() < LARGE {
            return Source::Bytes(Source::File(path.to_owned()).bytes()?).digests();
        }
        let state = (data.dev(), data.ino(), data.len(), (data.ctime(), data.ctime_nsec()));
        let known = || KNOWN.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(digests) = known().get(&state) {
            return Ok(digests.clone());
        }
        // Side by side: MD5 alone takes longer than the others together.
        let digests = std::thread::scope(|threads| {
            let sha1 = threads.spawn(|| digest_of::<Sha1>(path));
            let md5 = threads.spawn(|| digest_of::<Md5>(path));
            let sha256 = digest_of::<Sha256>(path)?;
            let ended = |thread: ScopedJoinHandle<'_, Result<String, ModuleError>>| {
                let died = || ModuleError::Failed(format!("cannot read `{}`", path.display()));
                thread.join().map_err(|_| died())?
            };
            Ok::<_, ModuleError>(Self { sha256, sha1: ended(sha1)?, md5: ended(md5)? })
        })?;
        known().insert(state, digests.clone());
        Ok(digests)
    }
}

fn digest_of<D: Digest>(path: &Path) -> Result<String, ModuleError> {
    let mut digest = D::new();
    read_through(path, |piece| digest.update(piece))?;
    Ok(hex::encode(digest.finalize()))
}

impl Source {
    /// The digests of the content.
    pub fn digests(&self) -> Result<Digests, ModuleError> {
        match self {
            Self::Bytes(bytes) | Self::Opened(bytes) => Ok(Digests {
                sha256: hex::encode(Sha256::digest(bytes)),
                sha1: hex::encode(Sha1::digest(bytes)),
                md5: hex::encode(Md5::digest(bytes)),
            }),
            Self::File(path) => Digests::of_file(path),
        }
    }

    /// The content as text, when it is small enough to be shown.
    pub fn text(&self) -> Option<String> {
        match self {
            Self::Bytes(bytes) => String::from_utf8(bytes.to_vec()).ok(),
            Self::Opened(_) => None,
            Self::File(path) => {
                let small = std::fs::metadata(path).is_ok_and(|data| data.len() <= LARGEST_DIFF);
                small.then(|| std::fs::read_to_string(path).ok()).flatten()
            }
        }
    }

    /// The content.
    pub fn bytes(&self) -> Result<Bytes, ModuleError> {
        match self {
            Self::Bytes(bytes) | Self::Opened(bytes) => Ok(bytes.clone()),
            Self::File(path) => {
                std::fs::read(path).map(Bytes::from).map_err(|e| unreadable(path, &e))
            }
        }
    }

    /// Where it comes from, as a diff names it.
    pub fn header(&self) -> String {
        match self {
            Self::Bytes(_) | Self::Opened(_) => "dynamically generated".to_owned(),
            Self::File(path) => path.to_string_lossy().into_owned(),
        }
    }
}

impl From<Source> for Input {
    fn from(source: Source) -> Self {
        match source {
            Source::Bytes(bytes) | Source::Opened(bytes) => Self::Bytes(bytes),
            Source::File(path) => Self::File(path),
        }
    }
}

/// Hands out a local file piece by piece.
pub fn read_through(path: &Path, mut take: impl FnMut(&[u8])) -> Result<(), ModuleError> {
    let mut file = std::fs::File::open(path).map_err(|e| unreadable(path, &e))?;
    let mut buffer = vec![0; 64 * 1024];
    loop {
        match file.read(&mut buffer).map_err(|e| unreadable(path, &e))? {
            0 => return Ok(()),
            read => take(&buffer[..read]),
        }
    }
}

/// A local file that cannot be read.
pub fn unreadable(path: &Path, error: &std::io::Error) -> ModuleError {
    ModuleError::Failed(format!("cannot read `{}`: {error}", path.display()))
}

/// The local file or directory that `src` names, looked for as Ansible does.
pub fn find(context: &Context, src: &str, folder: &str) -> Result<PathBuf, ModuleError> {
    let src = match src.strip_prefix("~/").zip(std::env::var_os("HOME")) {
        Some((rest, home)) => PathBuf::from(home).join(rest),
        None => PathBuf::from(src),
    };
    let candidates: Vec<PathBuf> = if src.is_absolute() {
        vec![src.clone()]
    } else {
        let both = |dir: &PathBuf| [dir.join(folder).join(&src), dir.join(&src)];
        context.search_path.iter().flat_map(both).collect()
    };
    if let Some(found) = candidates.iter().find(|path| path.exists()) {
        let whole = std::path::absolute(found).map_err(|e| unreadable(found, &e))?;
        // Without a slash at its end.
        return Ok(whole.components().collect());
    }
    let tried: Vec<String> =
        candidates.iter().map(|path| format!("`{}`", path.display())).collect();
    let src = src.display();
    Err(ModuleError::Failed(format!("there is no file `{src}`; looked for {}", tried.join(", "))))
}

/// The same for what must be a file.
pub fn find_file(context: &Context, src: &str, folder: &str) -> Result<PathBuf, ModuleError> {
    let found = find(context, src, folder)?;
    if found.is_dir() {
        return Err(ModuleError::Failed(format!("`{}` is a directory", found.display())));
    }
    Ok(found)
}

/// What goes to a host from a local file: what Ansible Vault encrypted goes in the clear, unless
/// `decrypt: false` is said.
pub fn opened(context: &Context, args: &Args, path: &Path) -> Result<Source, ModuleError> {
    let mut begin = [0; VAULT.len()];
    let mut file = std::fs::File::open(path).map_err(|e| unreadable(path, &e))?;
    let sealed = file.read_exact(&mut begin).is_ok() && begin == VAULT;
    if !sealed || !args.boolean("decrypt", true)? {
        return Ok(Source::File(path.to_owned()));
    }
    let content = std::fs::read(path).map_err(|e| unreadable(path, &e))?;
    Ok(Source::Opened(context.templates.open(path, content)?.into()))
}
