//! Defines what all other crates share: errors and exit codes, secrets, text and its syntaxes, and units.

pub mod error;
pub mod etcd_data;
pub mod ini;
pub mod redact;
pub mod text;
pub mod units;
pub mod url;
pub mod yaml;

use std::path::PathBuf;

/// Whether the text of an I/O error is that of `ENOSPC` or `EDQUOT`.
pub fn is_out_of_space(reason: &str) -> bool {
    reason.contains("No space left") || reason.to_lowercase().contains("quota exceeded")
}

/// Returns `$XDG_STATE_HOME/rrecover`, or else `~/.local/state/rrecover`. `variable` reads the environment.
pub fn state_directory(variable: impl Fn(&str) -> Option<String>) -> Option<PathBuf> {
    let absolute = |name| variable(name).map(PathBuf::from).filter(|path| path.is_absolute());
    let state =
        absolute("XDG_STATE_HOME").or_else(|| absolute("HOME").map(|h| h.join(".local/state")))?;
    Some(state.join("rrecover"))
}

/// Quotes `text`, if necessary, so that `sh` reads it as one word.
pub fn quote(text: &str) -> String {
    let plain = |b: u8| b.is_ascii_alphanumeric() || b"_-./:=@%+,".contains(&b);
    if !text.is_empty() && text.bytes().all(plain) {
        return text.to_owned();
    }
    format!("'{}'", text.replace('\'', r"'\''"))
}

/// Like [`quote`], for a path that a host has printed. A wildcard takes the place of bytes that were not UTF-8.
pub fn quote_printed(path: &str) -> String {
    Vec::from_iter(path.split(char::REPLACEMENT_CHARACTER).map(quote)).join("*")
}

#[cfg(test)]
mod tests {
    use super::quote;

    #[test]
    fn quotes_only_what_needs_it() {
        assert_eq!(quote("a-b/c"), "a-b/c");
        assert_eq!(quote(""), "''");
        assert_eq!(quote("it's $HOME"), r"'it'\''s $HOME'");
    }
}
