//! Percent-encodes text as Python's `urllib` does.

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'_').remove(b'.').remove(b'-').remove(b'~');

/// Encodes a path, whose slashes stay.
pub(crate) fn path_encoded(text: &str) -> String {
    utf8_percent_encode(text, &const { ESCAPED.remove(b'/') }).to_string()
}

/// Encodes a name or a value of a form, whose spaces become `+`.
pub(crate) fn form_encoded(text: &str) -> String {
    utf8_percent_encode(text, ESCAPED).to_string().replace("%20", "+")
}
