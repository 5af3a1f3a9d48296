//! Parses an API server's responses as a stream, so that only one object of a JSON list is in memory at a time.

use bytes::Bytes;
use serde::de::{DeserializeSeed, Deserializer, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde_json::Value;
use std::fmt;
use std::io::{self, BufRead as _, BufReader, ErrorKind, Read};
use tokio::sync::mpsc::Receiver;

/// Takes what an API server says.
pub(super) trait Take: Send + 'static {
    /// The form of the answers that is asked for. JSON may come all the same.
    const ANSWER: &str = "application/json";

    /// An object, a resource, or a group: whatever the answer for that path is a list of.
    fn item(&mut self, path: &str, item: Value);

    /// There is no answer for that path, and why.
    fn refused(&mut self, path: &str, reason: String);

    /// A whole answer, or a page of it.
    fn page(&mut self, path: &str, page: &mut dyn Read) -> io::Result<()>
    where
        Self: Sized,
    {
        json(path, page, self)
    }
}

/// Reads until nobody sends any more: `answer BYTES PATH` or `refused BYTES PATH` on a line, and then so many bytes.
pub(super) fn answers<T: Take>(pieces: Receiver<Bytes>, mut taker: T) -> io::Result<T> {
    let mut input = BufReader::with_capacity(64 << 10, Pieces { pieces, piece: Bytes::new() });
    let mut line = String::new();
    while input.read_line(&mut line)? > 0 {
        let said = || io::Error::new(ErrorKind::InvalidData, line.trim_end().to_owned());
        let mut words = line.trim_end().splitn(3, ' ');
        let (word, bytes) = (words.next(), words.next().and_then(|bytes| bytes.parse().ok()));
        let (path, bytes) = words.next().zip(bytes).ok_or_else(said)?;
        let mut page = (&mut input).take(bytes);
        if word == Some("answer") {
            taker.page(path, &mut page)?;
        } else {
            let mut reason = Vec::new();
            page.read_to_end(&mut reason)?;
            taker.refused(path, String::from_utf8_lossy(&reason).trim_end().replace('\n', " "));
        }
        io::copy(&mut page, &mut io::sink())?;
        if page.limit() > 0 {
            return Err(ErrorKind::UnexpectedEof.into());
        }
        line.clear();
    }
    Ok(taker)
}

struct Pieces {
    pieces: Receiver<Bytes>,
    piece: Bytes,
}

impl Read for Pieces {
    fn read(&mut self, into: &mut [u8]) -> std::io::Result<usize> {
        if self.piece.is_empty() {
            self.piece = self.pieces.blocking_recv().unwrap_or_default();
        }
        let count = into.len().min(self.piece.len());
        into[..count].copy_from_slice(&self.piece.split_to(count));
        Ok(count)
    }
}

/// Hands every element of a JSON list to the taker.
pub(super) fn json<T: Take>(path: &str, page: &mut dyn Read, taker: &mut T) -> io::Result<()> {
    let mut input = serde_json::Deserializer::from_reader(BufReader::new(page));
    DeserializeSeed::deserialize(Document { path, taker }, &mut input).map_err(io::Error::from)
}

struct Document<'a, T> {
    path: &'a str,
    taker: &'a mut T,
}

impl<'de, T: Take> DeserializeSeed<'de> for Document<'_, T> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, input: D) -> Result<(), D::Error> {
        input.deserialize_map(self)
    }
}

impl<'de, T: Take> Visitor<'de> for Document<'_, T> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an answer of an API server")
    }

    fn visit_map<A: MapAccess<'de>>(mut self, mut map: A) -> Result<(), A::Error> {
        while let Some(key) = map.next_key::<String>()? {
            match key.as_str() {
                "items" | "resources" | "groups" => map.next_value_seed(Items(&mut self))?,
                _ => {
                    map.next_value::<IgnoredAny>()?;
                }
            }
        }
        Ok(())
    }
}

struct Items<'a, 'b, T>(&'a mut Document<'b, T>);

impl<'de, T: Take> DeserializeSeed<'de> for Items<'_, '_, T> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, input: D) -> Result<(), D::Error> {
        input.deserialize_any(self)
    }
}

impl<'de, T: Take> Visitor<'de> for Items<'_, '_, T> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a list")
    }

    /// An empty list may be `null`.
    fn visit_unit<E>(self) -> Result<(), E> {
        Ok(())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<(), A::Error> {
        while let Some(item) = items.next_element()? {
            self.0.taker.item(self.0.path, item);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::sync::mpsc::channel;

    #[derive(Default)]
    struct Heard(Vec<String>);

    impl Take for Heard {
        fn item(&mut self, path: &str, item: Value) {
            self.0.push(format!("{path} {item}"));
        }

        fn refused(&mut self, path: &str, reason: String) {
            self.0.push(format!("{path} refused: {reason}"));
        }
    }

    fn heard(pieces: &[&'static str]) -> io::Result<Vec<String>> {
        let (sender, receiver) = channel(8);
        for piece in pieces {
            sender.try_send(Bytes::from_static(piece.as_bytes())).unwrap();
        }
        drop(sender);
        answers(receiver, Heard::default()).map(|heard| heard.0)
    }

    #[test]
    fn answers_may_be_cut_anywhere_between_pieces() {
        let pieces = [
            "answer 26 /a\n{\"kind\":\"L\",\"items\":[1,",
            "2]}answer 13 /a\n{\"items\":[3]}refu",
            "sed 3 /b\nno\nanswer 14 /b\n{\"items\":null}",
        ];
        assert_eq!(heard(&pieces).unwrap(), ["/a 1", "/a 2", "/a 3", "/b refused: no"]);
        assert_eq!(heard(&[]).unwrap(), Vec::<String>::new());
    }

    #[test]
    fn what_ends_early_is_an_error() {
        assert!(heard(&["answer 13 /a\n{\"items\":[1,"]).is_err());
        assert!(heard(&["answer 99 /a\n{\"items\":[]}"]).is_err());
        assert!(heard(&["Error from server\n"]).is_err());
    }
}
