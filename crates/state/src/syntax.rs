//! Finds assignments and their byte positions in units, environment files, scripts and YAML. The positions allow
//! changing one value without touching the rest of the file.

use crate::env_file::unquoted;
use regex::Regex;
use std::ops::Range;
use std::sync::LazyLock;

/// A range of bytes in a file.
pub(super) type Span = Range<usize>;

/// A regular expression that is compiled on first use. The tests ensure that each one compiles, so none is `None`.
type Pattern = LazyLock<Option<Regex>>;

macro_rules! pattern {
    ($($part:expr),+) => {
        LazyLock::new(|| Regex::new(concat!($($part),+)).ok())
    };
}

/// `NAME=VALUE` in an environment file: the value is quoted, or goes to the end of the line.
static ENVIRONMENT: Pattern = pattern!(
    r"(?m)^[ \t]*([A-Za-z_]\w*)[ \t]*=[ \t]*",
    r#"("(?:[^"\\]|\\(?s:.))*"|'[^']*'|(?:[^\r\n\\]|\\\r\n|\\(?s:.))*).*\n?"#
);
/// `NAME=VALUE` in a shell script: the value is one word or an array.
static SHELL: Pattern = pattern!(
    r"(?m)^[ \t]*(?:export[ \t]+)?([A-Za-z_]\w*)=",
    r#"(\((?:[^()]|\([^()]*\))*\)|(?:"(?:[^"\\]|\\(?s:.))*"|'[^']*'|\$\([^)]*\)|[^\s;"'])*).*\n?"#
);
/// Matches the unit directives that affect how etcd starts. A continued line may span comment lines.
static DIRECTIVE: Pattern = pattern!(
    r"(?m)^[ \t]*(Environment|EnvironmentFile|ExecStart|User|WorkingDirectory)[ \t]*=[ \t]*",
    r"((?:\\\r?\n(?:[ \t]*[#;].*\n)*|[^\r\n])*).*\n?"
);
/// Matches one `NAME=VALUE` word in an `Environment=` directive.
static QUOTED_WORD: Pattern =
    pattern!(r#"(?m)^[ \t]*[#;].*|((?:"(?:[^"\\]|\\(?s:.))*"|'[^']*'|[^\s"'\\])+)"#);
/// Matches one word of a command. Quoted text is split too, so that the words inside `sh -c '…'` are found.
static WORD: Pattern = pattern!(
    r"(?m)^[ \t]*;.*|(?:^|[ \t])#.*|",
    r#"((?:\$\([^)]*\)|\$\{[^}]*\}|`[^`]*`|\\["']|[^\s\\;])+)"#
);
/// Matches one script line, including its continuation lines.
static COMMAND: Pattern = pattern!(r"(?m)^[ \t]*([^#\s](?:\\\r?\n|[^\r\n])*)");
/// `$NAME`, `${NAME}`, `${NAME:-DEFAULT}`, `${NAME[@]}`, or a command substitution.
static REFERENCE: Pattern =
    pattern!(r"\$(?:(\w+)|\{(\w+)(?:\[[@*]\])?(?::?-([^}]*))?\}|\(([^)]*)\))|`([^`]*)`");
/// The value after a key's colon in YAML or JSON, up to the end of the line.
static SCALAR: Pattern =
    pattern!(r#"^[ \t]*(?:"(?:[^"\\]|\\(?s:.))*"|'(?:[^']|'')*'|(?:[ \t]*(?:[^\s#,]|,\S)|\b#)*)"#);

/// One assignment in a file: the name, and the position of the value.
pub(super) struct Pair<'a> {
    pub name: &'a str,
    /// The byte range of the value, including its quotes.
    pub value: Span,
    /// The bytes to delete when removing the assignment.
    pub whole: Span,
}

fn pairs<'a>(pattern: &Pattern, text: &'a str) -> Vec<Pair<'a>> {
    let found = pattern.iter().flat_map(|pattern| pattern.captures_iter(text));
    let pair = |found: regex::Captures<'a>| {
        let value = found.get(2)?;
        let value = value.start()..value.start() + value.as_str().trim_end().len();
        Some(Pair { name: found.get(1)?.as_str(), value, whole: found.get(0)?.range() })
    };
    found.filter_map(pair).collect()
}

pub(super) fn environment(text: &str) -> Vec<Pair<'_>> {
    pairs(&ENVIRONMENT, text)
}

/// Returns the value of an assignment in an environment file.
pub(super) fn file_value(text: &str, pair: &Pair<'_>) -> String {
    unquoted(&text[pair.value.clone()].replace("\\\r\n", "").replace("\\\n", ""))
}

pub(super) fn shell(text: &str) -> Vec<Pair<'_>> {
    pairs(&SHELL, text)
}

pub(super) fn directives(text: &str) -> Vec<Pair<'_>> {
    pairs(&DIRECTIVE, text)
}

fn spans(pattern: &Pattern, text: &str, within: &Span) -> Vec<Span> {
    let found = pattern.iter().flat_map(|pattern| pattern.captures_iter(&text[within.clone()]));
    let shifted =
        |found: regex::Match<'_>| within.start + found.start()..within.start + found.end();
    found.filter_map(|found| found.get(1).map(shifted)).collect()
}

/// Returns the byte ranges of the words in an `Environment=` directive.
pub(super) fn quoted_words(text: &str, within: &Span) -> Vec<Span> {
    spans(&QUOTED_WORD, text, within)
}

/// Returns the byte ranges of a command's words, including their quotes.
pub(crate) fn words(text: &str, within: &Span) -> Vec<Span> {
    spans(&WORD, text, within)
}

pub(crate) fn commands(text: &str) -> Vec<Span> {
    spans(&COMMAND, text, &(0..text.len()))
}

pub(super) fn inside_quotes(text: &str, span: &Span) -> Span {
    const QUOTES: [char; 3] = ['"', '\'', '\\'];
    let rest = text[span.clone()].trim_start_matches(QUOTES);
    let start = span.end - rest.len();
    start..start + rest.trim_end_matches(QUOTES).len()
}

/// Returns the variable's name if the text is exactly one variable reference.
pub(super) fn variable(text: &str) -> Option<&str> {
    let found = REFERENCE.as_ref()?.captures(text).filter(|found| found[0].len() == text.len())?;
    Some(found.get(1).or(found.get(2))?.as_str())
}

/// Expands all references; `None` if one is unknown. `value` resolves a variable name or a command substitution.
pub(super) fn expanded(text: &str, value: impl Fn(&str) -> Option<String>) -> Option<String> {
    let (mut result, mut end) = (String::new(), 0);
    for found in REFERENCE.as_ref()?.captures_iter(text) {
        let whole = found.get(0)?;
        let name = [1, 2, 4, 5].into_iter().find_map(|group| found.get(group))?;
        let default = found.get(3).map(|default| default.as_str().to_owned());
        result.push_str(&text[end..whole.start()]);
        result.push_str(&value(name.as_str()).or(default)?);
        end = whole.end();
    }
    Some(result + &text[end..])
}

/// Returns the byte range of a YAML value, from the colon to its last continuation line. `key` is its key's offset.
pub(super) fn yaml_value(text: &str, key: usize) -> Option<Span> {
    let start = key + text[key..].find(':')? + 1;
    let mut end = start + SCALAR.as_ref()?.find(&text[start..])?.end();
    let mut at = end + text[end..].find('\n').map_or(text.len() - end, |at| at + 1);
    let indentation = key - line_start(text, key);
    for line in text[at..].split_inclusive('\n') {
        let content = line.trim_start_matches(' ');
        if line.len() - content.len() <= indentation || content.starts_with('#') {
            break;
        }
        end = at + line.trim_end().len();
        at += line.len();
    }
    Some(start..end)
}

pub(super) fn line_start(text: &str, at: usize) -> usize {
    text[..at].rfind('\n').map_or(0, |at| at + 1)
}
