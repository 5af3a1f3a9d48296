//! Finds and removes settings that break a cluster when a member starts with them, in any kind of file.
//!
//! `force-new-cluster` makes a member remove all others and continue alone. `initial-cluster-state=new` makes a member
//! without data start an empty cluster.

#[cfg(test)]
mod tests;

use regex::Regex;
use std::sync::LazyLock;

/// The name of the setting that removes all other members.
pub const FORCE: &str = "force-new-cluster";
/// The name of the setting that starts an empty cluster.
pub const NEW: &str = "initial-cluster-state=new";

/// Every spelling that etcd reads as true.
const TRUE: &str = r"(?:1|t|T|true|True|TRUE|yes|on)";

/// Matches `force-new-cluster` as a variable (also in a `docker run` option), a flag, or a YAML or JSON key, including
/// surrounding quotes and a trailing comma.
static FORCED: LazyLock<Option<Regex>> = LazyLock::new(|| {
    let value = format!(r#"(?:{TRUE}|"{TRUE}"|'{TRUE}')"#);
    let forms = format!(
        r"ETCD_FORCE_NEW_CLUSTER[ \t]*=[ \t]*{value}|--?{FORCE}(?:={value})?|{FORCE}={value}"
    );
    let key = format!(r#""?{FORCE}"?[ \t]*:[ \t]*{value}"#);
    let setting = format!(r#"(?:(?:-e|--env)[ =])?(?:"(?:{forms})"|'(?:{forms})'|{forms})|{key}"#);
    Regex::new(&format!(r#"(?:^|[ \t="'\[{{,])((?:{setting}),?)(?:[ \t\r\n"'\]}};\\]|$)"#)).ok()
});

/// Matches `ETCD_FORCE_NEW_CLUSTER` in a pod's `env`, where it takes two lines.
static POD_VARIABLE: LazyLock<Option<Regex>> = LazyLock::new(|| {
    let name = r#"["']?ETCD_FORCE_NEW_CLUSTER["']?"#;
    Regex::new(&format!(r#"(?m)^ *- name: *{name}\s+value: *["']?{TRUE}["']?[ \r]*\n"#)).ok()
});

static STATE_NEW: LazyLock<Option<Regex>> = LazyLock::new(|| {
    Regex::new(r#"(?im)^([^#;\n]*initial.cluster.state["']?[ \t]*[=: ][ \t]*["']?)new\b"#).ok()
});

/// What may remain of a line after the setting is cut. Drop such lines: an empty `Environment=` resets all variables.
const NOTHING: [&str; 4] = ["", "-", "export", "Environment="];

/// A file, or the configuration loaded by systemd or Docker, that may contain an unsafe setting.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Source {
    /// The file's path, or `systemd` or `docker` for a loaded configuration.
    pub name: String,
    pub text: String,
}

impl Source {
    pub fn is_file(&self) -> bool {
        self.name.starts_with('/')
    }
}

/// Removes `force-new-cluster` from the text and changes nothing else; `None` if the text does not set it.
pub fn without_force(text: &str) -> Option<String> {
    let (forced, variable) = (FORCED.as_ref()?, POD_VARIABLE.as_ref()?);
    let mut kept = String::new();
    for line in variable.replace_all(text, "").split_inclusive('\n') {
        let mut rest = line.to_owned();
        while let Some(found) = forced.captures(&rest).and_then(|found| found.get(1)) {
            let before = &rest[..found.start()];
            if before.trim_start().starts_with(['#', ';']) || before.contains(" #") {
                break;
            }
            let after = &rest[found.end()..];
            let trimmed = before.strip_suffix(' ').filter(|_| after.starts_with([' ', '\r', '\n']));
            rest = format!("{}{after}", trimmed.unwrap_or(before));
        }
        let continues = rest.trim_end().ends_with('\\');
        if rest == line || !NOTHING.contains(&rest.trim().trim_end_matches('\\').trim_end()) {
            kept.push_str(&rest);
        } else if let Some(command) = kept.trim_end().strip_suffix('\\').filter(|_| !continues) {
            // The removed line ended a command, so drop the backslash that would join the next line to it.
            kept = format!("{}\n", command.trim_end());
        }
    }
    (kept != text).then_some(kept)
}

/// Changes `initial-cluster-state` from `new` to `existing` in the text; `None` if the value is not `new`.
pub fn without_new(text: &str) -> Option<String> {
    let changed = STATE_NEW.as_ref()?.replace_all(text, "${1}existing");
    (changed != text).then(|| changed.into_owned())
}
