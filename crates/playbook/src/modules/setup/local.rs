//! Loads local facts from the host's `*.fact` files, which are run if executable and read otherwise.

use super::{Facts, config, object};
use crate::modules::seen::Seen;
use serde_json::{Map, Value, json};

pub(super) fn facts(seen: &Seen) -> Facts {
    let mut facts = Map::new();
    for path in seen.names("local ").filter(|path| path.starts_with('/')) {
        let file = path.rsplit('/').next().unwrap_or(path);
        let text = seen.raw(&format!("local {path}")).unwrap_or_default();
        let value = match seen.raw(&format!("local status {path}")) {
            Some(status) if !status.ends_with("\n0") => json!(failure(path, status)),
            _ => value(path, text),
        };
        facts.insert(file.replace(".fact", ""), value);
    }
    object(json!({ "local": facts }))
}

/// `status` is a script's standard error and a line with its exit code, or empty for a broken link.
fn failure(path: &str, status: &str) -> String {
    match status.rsplit_once('\n') {
        Some((said, code)) => {
            format!("Failure executing fact script ({path}), rc: {code}, err: {said}")
        }
        None => {
            format!("Could not stat fact ({path}): [Errno 2] No such file or directory: '{path}'")
        }
    }
}

/// JSON, else sections of names and values.
fn value(path: &str, text: &str) -> Value {
    if let Ok(value) = serde_json::from_str(text) {
        return value;
    }
    match config::parse(text) {
        Ok(sections) => Value::Object(sections),
        Err(config::Unreadable::Text) => {
            json!(format!("error loading facts as JSON or ini - please check content: {path}"))
        }
        Err(config::Unreadable::Reference(why)) => {
            json!(format!("error loading facts as ini - please check content: {path} ({why})"))
        }
    }
}
