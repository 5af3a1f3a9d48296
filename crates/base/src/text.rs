//! Decodes hand-edited text files, whichever encoding and line endings the editor used.
//!
//! Notepad adds a byte-order mark or writes UTF-16, which it calls "Unicode", and some editors end lines with only a
//! carriage return. These differences are invisible on screen, so they must not affect the result.

use crate::error::{Location, Problem};
use encoding_rs::{Encoding, UTF_8, UTF_16BE, UTF_16LE};

const MARK: char = '\u{feff}';

/// How a text is stored, so that a changed one is written as it was found.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Form {
    /// The encoding that its byte-order mark names; `None` for UTF-8 without a mark.
    marked: Option<&'static Encoding>,
    /// Whether lines end with a carriage return alone.
    carriage_returns: bool,
}

/// Bytes that are no text. Line and column count from 1.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("line {line}, column {column} is not {encoding} text; save the file as UTF-8")]
pub struct Undecodable {
    line: usize,
    column: usize,
    encoding: &'static str,
}

impl Undecodable {
    fn after(text: &str, encoding: &'static str) -> Self {
        let end = if text.contains('\n') { '\n' } else { '\r' };
        let line = text.matches(end).count() + 1;
        let column = text.rsplit(end).next().map_or(0, |last| last.chars().count()) + 1;
        Self { line, column, encoding }
    }

    /// The mistake in `file`, at its place.
    pub fn problem(&self, file: &str) -> Problem {
        let at = Location::new(file, self.line, self.column);
        Problem::at(at, format!("the file is not {} text", self.encoding))
            .hint("save the file as UTF-8")
    }
}

impl From<Undecodable> for std::io::Error {
    fn from(error: Undecodable) -> Self {
        Self::new(std::io::ErrorKind::InvalidData, error)
    }
}

/// The text in `bytes` without its byte-order mark and with `\n` at least at the end of each line.
pub fn decode(bytes: &[u8]) -> Result<String, Undecodable> {
    decode_with_form(bytes).map(|(text, _)| text)
}

/// The same, and how it was stored.
pub fn decode_with_form(bytes: &[u8]) -> Result<(String, Form), Undecodable> {
    let (text, encoding, is_malformed) = UTF_8.decode(bytes);
    // UTF-16 without a mark is valid UTF-8, with zeros that no text has.
    if is_malformed || text.contains('\0') {
        let before = text.split([char::REPLACEMENT_CHARACTER, '\0']).next().unwrap_or_default();
        return Err(Undecodable::after(before, encoding.name()));
    }
    let carriage_returns = text.contains('\r') && !text.contains('\n');
    let text = if carriage_returns { text.replace('\r', "\n") } else { text.into_owned() };
    Ok((text, Form { marked: Encoding::for_bom(bytes).map(|_| encoding), carriage_returns }))
}

/// The text of a file.
pub fn read(path: &std::path::Path) -> std::io::Result<String> {
    Ok(decode(&std::fs::read(path)?)?)
}

impl Form {
    /// The bytes of `text` in this form.
    pub fn encode(self, text: &str) -> Vec<u8> {
        let mut text: String = self.marked.map(|_| MARK).into_iter().chain(text.chars()).collect();
        if self.carriage_returns {
            text = text.replace('\n', "\r");
        }
        // The library does not write UTF-16.
        match self.marked {
            Some(it) if it == UTF_16LE => text.encode_utf16().flat_map(u16::to_le_bytes).collect(),
            Some(it) if it == UTF_16BE => text.encode_utf16().flat_map(u16::to_be_bytes).collect(),
            _ => text.into_bytes(),
        }
    }
}

/// The first character that shows as nothing, or as a space that is none, with its column from 1.
pub fn invisible(text: &str) -> Option<(usize, char)> {
    let hidden = |c: char| {
        matches!(c, '\u{a0}' | '\u{ad}' | '\u{200b}'..='\u{200f}' | '\u{2028}'..='\u{202f}')
            || matches!(c, '\u{2060}'..='\u{2064}' | MARK)
            || c.is_control()
    };
    (1..).zip(text.chars()).find(|(_, c)| hidden(*c))
}

/// `U+00A0`, as editors and character tables call it.
pub fn code(character: char) -> String {
    format!("U+{:04X}", u32::from(character))
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "# Köln 🦀\n[web]\nnode1\n";

    fn forms() -> Vec<(&'static str, Vec<u8>)> {
        let utf16 = |text: &str, bytes: fn(u16) -> [u8; 2]| -> Vec<u8> {
            text.encode_utf16().flat_map(bytes).collect()
        };
        let marked = format!("{MARK}{TEXT}");
        vec![
            ("plain", TEXT.into()),
            ("marked", marked.clone().into()),
            ("UTF-16 as Notepad writes it", utf16(&marked, u16::to_le_bytes)),
            ("UTF-16, big end first", utf16(&marked, u16::to_be_bytes)),
            ("carriage returns", TEXT.replace('\n', "\r").into()),
            ("marked, with carriage returns", marked.replace('\n', "\r").into()),
        ]
    }

    #[test]
    fn every_form_is_the_same_text_and_is_written_as_it_was_found() {
        for (name, bytes) in forms() {
            let (text, form) = decode_with_form(&bytes).unwrap();
            assert_eq!(text, TEXT, "{name}");
            assert_eq!(form.encode(&text), bytes, "{name}");
        }
    }

    #[test]
    fn windows_line_ends_stay() {
        assert_eq!(decode(b"a\r\nb\r\n").unwrap(), "a\r\nb\r\n");
    }

    #[test]
    fn what_is_no_text_is_refused_at_its_place() {
        for (bytes, line, column) in [
            (b"a\nb\xe4".to_vec(), 2, 2),
            (b"a\rb\xe4".to_vec(), 2, 2),
            (b"a\0b\0".to_vec(), 1, 2),
            (b"a\r\nb\xe4".to_vec(), 2, 2),
            (b"\xff\xfea\0\n\0\0\xd8".to_vec(), 2, 1),
            (b"\xff\xfea\0\n".to_vec(), 1, 2),
        ] {
            let at = decode(&bytes).unwrap_err().problem("hosts").location.unwrap();
            assert_eq!((at.line, at.column), (line, column), "{at}");
        }
    }

    #[test]
    fn characters_that_nobody_sees_are_found() {
        for (text, found) in [
            ("node1", None),
            ("höst", None),
            ("node\u{200b}1", Some((5, "U+200B"))),
            ("\u{feff}node1", Some((1, "U+FEFF"))),
            ("a\u{a0}b=1", Some((2, "U+00A0"))),
        ] {
            let seen = invisible(text).map(|(column, character)| (column, code(character)));
            assert_eq!(seen, found.map(|(column, code)| (column, code.to_owned())), "{text:?}");
        }
    }
}
