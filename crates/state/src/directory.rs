//! Validates directory paths that come from variables.

/// The error for a variable that does not name a directory in which rrecover can safely read and move files.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("`{variable}` must be an absolute path other than `/`, not `{value}`")]
pub struct PathError {
    /// The variable's name.
    pub variable: &'static str,
    /// The variable's rendered value.
    pub value: String,
}

/// Returns the directory without a trailing slash. Rejects `/`, relative paths, and paths with `..`, a glob or a
/// control character, because these directories are moved later.
pub(crate) fn checked(variable: &'static str, text: &str) -> Result<String, PathError> {
    let path = text.trim_end_matches('/');
    let usable = path.len() > 1
        && path.starts_with('/')
        && !path.split('/').any(|part| part == "..")
        && !path.contains(|c: char| "*?[".contains(c) || c.is_control());
    if usable { Ok(path.to_owned()) } else { Err(PathError { variable, value: text.to_owned() }) }
}

/// Returns the path if files can safely be read and moved there.
pub(super) fn usable(path: Option<String>) -> Option<String> {
    checked("", &path?).ok()
}

pub fn parent(path: &str) -> &str {
    path.rsplit_once('/').map_or("", |(directory, _)| directory)
}
