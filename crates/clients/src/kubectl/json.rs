//! Parses the API server's JSON responses from kubectl's standard output.

use jiff::Timestamp;
use serde::de::DeserializeOwned;
use serde_json::Value;

/// Returns the JSON object in `text`, skipping any warning lines before it.
pub(super) fn document(text: &str) -> Option<Value> {
    let mut rest = text;
    loop {
        if rest.starts_with('{')
            && let Ok(value) = serde_json::from_str(rest)
        {
            return Some(value);
        }
        rest = rest.split_once('\n')?.1;
    }
}

/// Deserializes the items of a list. `what` names the resource in errors.
pub fn items<T: DeserializeOwned>(what: &str, list: &Value) -> Result<Vec<T>, String> {
    let items = list["items"]
        .as_array()
        .ok_or_else(|| format!("the list of {what} has no `items` field"))?;
    items.iter().map(|item| typed(what, item)).collect()
}

/// Deserializes one object. `what` names the resource in errors.
pub(super) fn typed<T: DeserializeOwned>(what: &str, value: &Value) -> Result<T, String> {
    T::deserialize(value).map_err(|error| format!("cannot parse one of the {what}: {error}"))
}

/// Parses an API timestamp such as `2026-01-02T03:04:05Z`, with or without fractional seconds.
pub fn timestamp(text: &str) -> Option<Timestamp> {
    text.parse().ok()
}

/// Parses the major and minor version in `/version`. Some distributions report a minor such as `20+`.
pub(super) fn version(value: &Value) -> Result<(u64, u64), String> {
    let number = |key: &str| {
        let text = value[key].as_str()?;
        text.trim_end_matches('+').parse().ok()
    };
    number("major")
        .zip(number("minor"))
        .ok_or_else(|| format!("`/version` returned no version: {value}"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_version_may_carry_a_plus() {
        assert_eq!(version(&json!({"major": "1", "minor": "20"})), Ok((1, 20)));
        assert_eq!(version(&json!({"major": "1", "minor": "28+"})), Ok((1, 28)));
        assert!(version(&json!({"major": "1"})).is_err());
    }

    #[test]
    fn times_have_fractions_or_not() {
        let whole = timestamp("2026-01-02T03:04:05Z").unwrap();
        let exact = timestamp("2026-01-02T03:04:05.250000Z").unwrap();
        assert_eq!(exact.as_millisecond() - whole.as_millisecond(), 250);
        assert_eq!(timestamp("never"), None);
    }
}
