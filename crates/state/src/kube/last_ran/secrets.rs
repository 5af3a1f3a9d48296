//! Replaces the values of a configuration with digests, unless they are known to be harmless. A line whose words suggest a
//! secret is replaced as a whole, in case it is not what it seems to the [`Scanner`].
//!
//! Unlike a redacted log, a masked configuration can still be compared, and another copy can supply the masked values.

use super::harmless::{Scanner, looks_generated};
use rrecover_base::url::Url;
use sha2::{Digest as _, Sha256};
use std::ops::Range;

/// How many hexadecimal digits of a digest are kept: enough to notice a change. They would also confirm a guessed
/// password, so digests are never shown, and records are private.
const DIGITS: usize = 8;
/// The length from which a word of letters and digits counts as a key.
const KEY_LENGTH: usize = 24;

fn mask(text: &str) -> String {
    if is_masked(text) { text.to_owned() } else { format!("{REDACTED}{}", &digest(text)[..DIGITS]) }
}

/// Whether the text ends with the digest of a secret.
pub fn is_masked(text: &str) -> bool {
    let end = text.rsplit_once(REDACTED).map(|(_, end)| end);
    end.is_some_and(|end| end.len() == DIGITS && end.bytes().all(|it| it.is_ascii_hexdigit()))
}

/// Returns a masked line for display, without the digest.
pub fn shown(line: &str) -> &str {
    if is_masked(line) { &line[..line.len() - DIGITS] } else { line }.trim()
}

/// Like [`shown`] for a whole text.
pub fn without_digests(text: &str) -> String {
    let mut parts = text.split(REDACTED);
    let first = parts.next().unwrap_or_default().to_owned();
    parts.fold(first, |all, part| {
        all + REDACTED + part.trim_start_matches(|it: char| it.is_ascii_hexdigit())
    })
}

/// Masks the value of a field or flag, unless it is known to be harmless.
pub(super) fn masked_value(name: &str, value: &str) -> String {
    let is_unknown = Scanner::has_unknown_value(name, value);
    if is_unknown || is_secret(name, value) || has_secret(value) {
        mask(value)
    } else {
        value.to_owned()
    }
}

/// Returns the value of a flag or variable for output. etcd's cluster token is only a name.
pub fn shown_value<'a>(name: &str, value: &'a str) -> &'a str {
    let is_name = name.to_lowercase().replace('_', "-").ends_with("initial-cluster-token");
    if is_name || masked_value(name, value) == value { value } else { REDACTED }
}

/// Masks all of a URL but its scheme, host and port. That of a webhook may have a token.
pub fn masked_url(url: &str) -> String {
    match url.split_at(url.len() - Url::split(url).rest.len()) {
        _ if url.contains('@') => mask(url),
        (_, "" | "/") => url.to_owned(),
        (origin, rest) => format!("{origin}/{}", mask(rest)),
    }
}

/// Returns the values in a configuration that are not known to be harmless.
pub fn unknown_values(text: &str) -> Vec<&str> {
    let mut scanner = Scanner::default();
    let lines = text.lines().filter(|line| !line.trim_start().starts_with('#'));
    lines.flat_map(|line| scanner.unknown_values(line).into_iter().map(|at| &line[at])).collect()
}

/// Masks each line that may contain a secret. Such comments are left out, so that they need no other copy.
pub fn masked_text(text: &str) -> String {
    let (mut in_value, mut after_secret, mut scanner) = (false, false, Scanner::default());
    let line = |line: &str| {
        if line.trim_start().starts_with('#') && !in_value {
            return is_harmless_comment(line).then(|| line.to_owned());
        }
        // A flag's value may be on the next line. Of a masked line it is unknown whether it ends with a flag.
        let is_secret = in_value || has_secret(line) || (after_secret && is_argument(line));
        let unknown = scanner.unknown_values(line);
        // The end of a value of several lines depends on the format, so the rest of the file is masked.
        let ends = |ends: &[&str]| ends.iter().any(|end| line.trim_end().ends_with(end));
        let is_block = ends(&["|", "|-", ">", ">-", "\"\"\"", "'''", "-----"]);
        let is_secret = is_secret || (is_block && scanner.is_unknown());
        in_value |= is_secret && (is_block || ends(&["["]));
        let line = match (is_secret, &unknown[..]) {
            _ if line.is_empty() || is_masked(line) => line.to_owned(),
            (true, _) => mask(line),
            (false, []) => line.to_owned(),
            (false, unknown) => without_values(line, unknown),
        };
        // A record has only the masked line, and has to be masked like its file.
        if is_masked(&line) {
            scanner = Scanner::default();
        }
        after_secret = is_masked(&line) || ends_with_secret_flag(&line);
        Some(line)
    };
    text.split('\n').filter_map(line).collect::<Vec<_>>().join("\n")
}

/// Returns a line without the values in these byte ranges, and with the digest of the whole line at its end.
fn without_values(line: &str, values: &[Range<usize>]) -> String {
    let mut rest = line.to_owned();
    for at in values.iter().rev() {
        rest.replace_range(at.clone(), REDACTED);
    }
    let start = rest.strip_suffix(REDACTED).map_or_else(|| format!("{rest} "), str::to_owned);
    start + &mask(line)
}

/// Whether a comment is prose, or a disabled setting that would be kept.
fn is_harmless_comment(line: &str) -> bool {
    let text = line.trim_start_matches([' ', '\t', '#']);
    let is_setting = text.contains(['=', ':']) || text.starts_with('-') || text.contains(" -");
    let is_unknown = is_setting && !Scanner::default().unknown_values(text).is_empty();
    !(is_unknown || has_secret(line) || suggests_secret(line) || looks_generated(line))
}

/// Fills the masked lines of `text` from other copies; `None` if none of them has one of the lines.
pub fn unmasked_text(text: &str, copies: &[&str]) -> Option<String> {
    let known = || copies.iter().flat_map(|copy| copy.split('\n'));
    let line = |line| {
        if is_masked(line) { known().find(|it| line.ends_with(&mask(it))) } else { Some(line) }
    };
    Some(text.split('\n').map(line).collect::<Option<Vec<_>>>()?.join("\n"))
}

/// Returns a line without what continues a command or a list.
fn bare(line: &str) -> &str {
    let line = line.trim().trim_end_matches(['\\', ',']).trim_end();
    line.strip_prefix("- ").unwrap_or(line).trim_start()
}

fn ends_with_secret_flag(line: &str) -> bool {
    let word = bare(line).rsplit([' ', '\t']).next().unwrap_or_default().trim_matches(['"', '\'']);
    word.starts_with('-') && !word.contains('=') && suggests_secret(word)
}

/// Whether a line starts with an argument that is no flag, as opposed to a setting or a part of the file's structure.
fn is_argument(line: &str) -> bool {
    let line = bare(line);
    let mut words = line.split_whitespace();
    let first = words.next().unwrap_or_default();
    if let Some(quoted) = line.strip_prefix(['"', '\'']) {
        return !quoted.starts_with("--") && !quoted.contains("\":");
    }
    !first.is_empty()
        && !first.starts_with(['-', '[', ']', '{', '}'])
        && !first.ends_with(':')
        && !first.trim_end_matches('=').contains('=')
        && words.next().is_none_or(|next| next.starts_with('-'))
}

fn has_secret(line: &str) -> bool {
    let in_name = |it: char| it.is_ascii_alphanumeric() || "_-".contains(it);
    let assigns = line.match_indices(['=', ':', ' ']).any(|(at, sign)| {
        let before = line[..at].trim_end_matches([' ', '"', '\'']);
        let name = before.rsplit(|it| !in_name(it)).next().unwrap_or_default();
        let value = line[at + 1..].split_whitespace().next().unwrap_or_default();
        (sign != " " || (name.starts_with("--") && !value.starts_with('-')))
            && is_secret(name, value)
    });
    let has_login = line.split([' ', ',']).filter_map(|word| word.split_once('@'));
    let is_key = |word: &str| {
        word.len() >= KEY_LENGTH
            && word.contains(char::is_numeric)
            && word.contains(char::is_uppercase)
    };
    assigns
        || has_login
            .into_iter()
            .any(|(user, rest)| user.contains(':') && !rest.starts_with("sha256:"))
        || ["Bearer ", "Basic ", "PRIVATE KEY"].iter().any(|word| line.contains(word))
        || line.split(|it: char| !it.is_ascii_alphanumeric()).any(is_key)
}

fn suggests_secret(name: &str) -> bool {
    let name = name.to_lowercase();
    ["pass", "secret", "token", "credential"].iter().any(|word| name.contains(word))
        || ["key", "auth", "authorization", "discovery"].iter().any(|end| name.ends_with(end))
}

/// Any environment variable may be a secret, except those of Kubernetes, etcd, Go and proxies.
fn is_secret(name: &str, value: &str) -> bool {
    let is_variable = name.starts_with(char::is_uppercase) && !name.contains(char::is_lowercase);
    let is_known =
        ["KUBE", "ETCD", "GOMAX", "GOMEM", "GOGC", "GODEBUG"].iter().any(|it| name.starts_with(it))
            || name.ends_with("_PROXY");
    let is_login = name.to_lowercase().ends_with("user") && value.contains(':');
    (suggests_secret(name) || is_login || (is_variable && !is_known)) && !is_harmless(value)
}

/// Whether a value is empty, a switch, a duration or a path. Base64 can start with a slash, but has capitals.
fn is_harmless(value: &str) -> bool {
    let bare = value.trim_matches(['"', '\'', ',']);
    (matches!(&*bare.to_lowercase(), "" | "true" | "false" | "{}")
        && !["\"\"\"", "'''"].contains(&value))
        || (bare.len() < 12 && bare.parse::<jiff::SignedDuration>().is_ok())
        || (bare.starts_with('/') && !bare.contains(char::is_uppercase))
}

/// What stands in the place of a flag's secret value.
pub const REDACTED: &str = "***";

/// Returns the SHA-256 of `content`, hexadecimal.
pub fn digest(content: impl AsRef<[u8]>) -> String {
    hex::encode(Sha256::digest(content))
}
