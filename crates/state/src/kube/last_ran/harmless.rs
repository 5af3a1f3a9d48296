//! Finds the values of a configuration that are not known to be harmless. A record keeps only their digests.

use std::ops::Range;

/// The last words of the keys whose values are harmless, in lower case and without a final `s`. They are from the flags and
/// files of Kubernetes, etcd, the container runtimes and systemd, and say where something is, how much of it there is, or
/// which of a few choices applies.
const KEYS: &str = "\
    accept acces add addr addres adj adjust after age alg allocatable allow annotation audience audit authority \
    available backend backoff before behavior binary burst by byte ca cacert cafile capabilitie cert certfile \
    certificate cgroup cidr claim classe cleanup cluster component concurrency conf config conmon container control \
    controller core count cpu deadline default delay delegate deny description differ dir dn documentation domain \
    download driver drop duration effect endpoint enforce engine expiration file format frequency gate gid \
    gotraceback group hard header histogram host hostname image inflight interval ip ipv4 ipv6 issuer keyfile kind \
    kubeconfig label level limit listen load lock manager max maxage maxbackup maxsize memlock memory metric million \
    min mode model name namespace nofile nproc num open operator output override path percent period persist pid \
    platform plugin pod policy port prefix priority profile protocol provider proxy pull qp range rate ratio reclaim \
    registrie require reserved resource restart retention return root runtime sandbox sandboxer scheme scope score \
    sec second server shim shutdown size slice snapshot snapshotter socket soft spec stage state storage suite \
    sysctl taint template threshold tier time timeout timestamp to transport ttl type uid url user v verb verbosity \
    version volume wal want warn worker";
/// The last words of the keys whose values are flags or variables, each with a key of its own.
const CARRIERS: [&str; 7] = ["arg", "command", "env", "environment", "flag", "opt", "option"];
/// The values that are harmless with any key, in lower case: switches, and how a unit reloads its process.
const CONSTANTS: [&str; 6] = ["", "true", "false", "null", "hup", "$mainpid"];
/// The length from which a word of letters and digits may be a generated secret, whatever its key.
const GENERATED: usize = 16;

/// Whether a key's value may be kept: it is a constant, or the key is known and the value does not look generated.
fn is_harmless(key: &str, value: &str) -> bool {
    let last = last_word(key);
    let names_file = (last == "key" || last.len() < 2) && value.starts_with('/');
    let is_known = names_file || is_carrier(key) || KEYS.split(' ').any(|it| it == last);
    let has_query = value.contains("://") && value.contains('?');
    CONSTANTS.contains(&&*value.to_lowercase())
        || (is_known && !has_query && !looks_generated(value))
}

/// Whether a text has a long word of letters and digits, other than an image's digest.
pub(super) fn looks_generated(text: &str) -> bool {
    let text = text.split_once("@sha256:").map_or(text, |(name, _)| name);
    text.split(|it: char| !it.is_alphanumeric()).any(|word| {
        word.len() >= GENERATED
            && word.contains(char::is_numeric)
            && word.contains(char::is_alphabetic)
    })
}

fn is_carrier(key: &str) -> bool {
    key.starts_with("Exec") || CARRIERS.contains(&&*last_word(key))
}

/// Returns the last word of a name in any spelling: `--etcd-servers`, `ETCD_SERVERS` and `etcdServers` have `server`.
fn last_word(key: &str) -> String {
    let word = key
        .rsplit(|it: char| !it.is_ascii_alphanumeric())
        .find(|it| !it.is_empty())
        .unwrap_or_default();
    let bytes = word.as_bytes();
    let starts_word = |at: &usize| {
        // A word may follow an acronym, but `URLs` is only a plural.
        let is_capitalized =
            bytes[at + 1..].iter().take_while(|it| it.is_ascii_lowercase()).count() > 1;
        bytes[*at].is_ascii_uppercase() && (!bytes[at - 1].is_ascii_uppercase() || is_capitalized)
    };
    let word = word[(1..bytes.len()).rfind(starts_word).unwrap_or(0)..].to_lowercase();
    word.strip_suffix('s').unwrap_or(&word).to_owned()
}

/// Reads YAML, JSON, TOML, units, environment files and command lines alike: each word is a key, or a value of the key
/// before it.
#[derive(Default)]
pub(super) struct Scanner {
    /// The last key. Its values may be on later lines.
    key: String,
    /// Whether that key is a flag that has no value yet.
    is_waiting: bool,
}

impl Scanner {
    /// Whether the value of a key, or one of the flags in it, is not known to be harmless.
    pub(super) fn has_unknown_value(key: &str, value: &str) -> bool {
        let mut scanner = Self { key: key.to_owned(), is_waiting: false };
        if is_carrier(key) {
            value.lines().any(|it| !scanner.unknown_values(it).is_empty())
        } else {
            !is_harmless(key, value)
        }
    }

    /// Whether the values of the last key are not known to be harmless.
    pub(super) fn is_unknown(&self) -> bool {
        !is_harmless(&self.key, "a")
    }

    /// Returns the byte ranges of the values in the next line that are not known to be harmless.
    pub(super) fn unknown_values(&mut self, line: &str) -> Vec<Range<usize>> {
        if is_table(line) {
            return Vec::new();
        }
        // Within a value, only a flag counts as a key. A unit's next directive ends a command line.
        let (mut in_value, mut found) =
            (self.is_waiting && !line.starts_with(char::is_uppercase), Vec::new());
        for mut at in words(line) {
            while let Some(key) = key_at(line, &at, in_value) {
                at.start = at.end.min(at.start + key.len() + 1);
                self.is_waiting = is_flag(key) && !line[..at.start].ends_with('=');
                in_value = !is_carrier(key);
                key.clone_into(&mut self.key);
                if in_value {
                    break;
                }
            }
            if at.is_empty() {
                continue;
            }
            let rest = line[at.end..].trim_start_matches(['"', '\'', ']', '}']);
            let is_kept = is_harmless(&self.key, &line[at.clone()]);
            in_value &= !is_kept && !rest.starts_with(',');
            self.is_waiting = false;
            found.extend((!is_kept).then_some(at));
        }
        found
    }
}

/// Whether a line names a table of TOML, or a section of a unit.
fn is_table(line: &str) -> bool {
    let name = line.trim().strip_prefix('[').filter(|it| it.ends_with(']'));
    name.is_some_and(|it| {
        !it.starts_with(['"', '\'']) && !it.contains([',', '=']) && !looks_generated(it)
    })
}

fn is_flag(word: &str) -> bool {
    let is_short = |name: &str| name.bytes().all(|it| it.is_ascii_lowercase() || it == b'-');
    word.starts_with("--") || word.strip_prefix('-').is_some_and(is_short)
}

/// Returns the key with which the word `at` of a line starts: a flag, or a name before `=` or `:`.
fn key_at<'a>(line: &'a str, at: &Range<usize>, in_value: bool) -> Option<&'a str> {
    let (word, rest) =
        (&line[at.clone()], line[at.end..].trim_start_matches(['"', '\'', ' ', '\t']));
    let key = match word.split_once('=') {
        // Base64 may end with this sign.
        Some((key, "")) => Some(key).filter(|it| !it.contains(char::is_numeric)),
        Some((key, value)) => (!value.starts_with('=')).then_some(key),
        None if is_flag(word) || rest.starts_with(['=', ':']) => Some(word),
        None => word.strip_suffix(':'),
    }?;
    let is_name = key.chars().all(|it| it.is_ascii_alphanumeric() || "-_./".contains(it));
    (is_name && !key.is_empty() && !looks_generated(key) && (!in_value || is_flag(key)))
        .then_some(key)
}

/// Returns the words of a line that have a letter or digit, without quotes and brackets.
fn words(line: &str) -> impl Iterator<Item = Range<usize>> {
    let mut next = 0;
    line.split([' ', '\t', '\r', '"', '\'']).filter_map(move |part| {
        let end = next + part.len();
        next = end + 1;
        let part = part.trim_start_matches(['{', '[', ',']);
        let (start, word) = (end - part.len(), part.trim_end_matches(['}', ']', ',', '\\']));
        word.contains(char::is_alphanumeric).then(|| start..start + word.len())
    })
}
