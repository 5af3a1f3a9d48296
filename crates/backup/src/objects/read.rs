//! Parses an API server's responses as a stream, so that only one object of a JSON list is in memory at a time.

use super::paging::Page;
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

    /// A whole answer, or a page of it. Returns its `continue` token, which is empty for the last.
    fn page(&mut self, path: &str, page: &mut dyn Read) -> io::Result<String>
    where
        Self: Sized,
    {
        json(path, page, self)
    }
}

/// Reads the output of `list.sh` for these requests, and returns those for the next pages.
pub(super) fn answers<T: Take>(
    requests: Vec<Page>,
    pieces: Receiver<Bytes>,
    mut taker: T,
) -> io::Result<(T, Vec<Page>)> {
    let mut next = Vec::new();
    let mut input = BufReader::with_capacity(64 << 10, Pieces { pieces, piece: Bytes::new() });
    for request in requests {
        let (path, mut line) = (&request.path, String::new());
        input.read_line(&mut line)?;
        let said = || {
            io::Error::new(
                ErrorKind::InvalidData,
                format!("no answer for {path}: {}", line.trim_end()),
            )
        };
        let mut words = line.split_whitespace();
        let (word, bytes) = (words.next(), words.next().and_then(|bytes| bytes.parse().ok()));
        let mut page = (&mut input).take(bytes.ok_or_else(said)?);
        if word == Some("answer") {
            let token = taker.page(path, &mut page)?;
            next.extend(request.next(token, words.next().and_then(|it| it.parse().ok())));
        } else {
            let mut reason = Vec::new();
            page.read_to_end(&mut reason)?;
            let (status, text) =
                (serde_json::from_slice::<Value>(&reason), String::from_utf8_lossy(&reason));
            let message = status.as_ref().ok().and_then(|it| it["message"].as_str());
            taker.refused(path, message.unwrap_or(&text).trim_end().replace('\n', " "));
        }
        io::copy(&mut page, &mut io::sink())?;
        if page.limit() > 0 {
            return Err(ErrorKind::UnexpectedEof.into());
        }
    }
    Ok((taker, next))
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

/// Hands every element of a JSON list to the taker, and returns its `continue` token.
pub(super) fn json<T: Take>(path: &str, page: &mut dyn Read, taker: &mut T) -> io::Result<String> {
    let mut input = serde_json::Deserializer::from_reader(BufReader::new(page));
    DeserializeSeed::deserialize(Document { path, taker }, &mut input).map_err(io::Error::from)
}

struct Document<'a, T> {
    path: &'a str,
    taker: &'a mut T,
}

impl<'de, T: Take> DeserializeSeed<'de> for Document<'_, T> {
    type Value = String;

    fn deserialize<D: Deserializer<'de>>(self, input: D) -> Result<String, D::Error> {
        input.deserialize_map(self)
    }
}

impl<'de, T: Take> Visitor<'de> for Document<'_, T> {
    type Value = String;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an answer of an API server")
    }

    fn visit_map<A: MapAccess<'de>>(mut self, mut map: A) -> Result<String, A::Error> {
        let mut metadata = Value::Null;
        while let Some(key) = map.next_key::<String>()? {
            match key.as_str() {
                "items" | "resources" | "groups" => map.next_value_seed(Items(&mut self))?,
                "metadata" => metadata = map.next_value()?,
                _ => {
                    map.next_value::<IgnoredAny>()?;
                }
            }
        }
        Ok(metadata["continue"].as_str().unwrap_or_default().to_owned())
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

    /// Returns what is heard for two lists and an object, and then the next requests.
    fn heard(pieces: &[&'static str]) -> io::Result<Vec<String>> {
        let (sender, receiver) = channel(8);
        for piece in pieces {
            sender.try_send(Bytes::from_static(piece.as_bytes())).unwrap();
        }
        drop(sender);
        let requests = ["/a?limit=500", "/b?limit=500", "/c"].map(Page::first);
        let (heard, next) = answers(requests.into(), receiver, Heard::default())?;
        Ok(heard.0.into_iter().chain(next.iter().map(Page::line)).collect())
    }

    #[test]
    fn a_list_is_continued_and_may_be_cut_anywhere_between_pieces() {
        let pieces = [
            "answer 44 0.2\n{\"metadata\":{\"continue\":\"t1\"},\"items\":[1,",
            "2]}answer 43 4.0\n{\"items\":null,\"metadata\":{\"continue\":\"t2\"}}refu",
            "sed 17 unknown\n{\"message\":\"no\"}\n",
        ];
        let next = ["/a?limit=1000&continue=t1\n", "/b?limit=250&continue=t2\n"];
        let items = ["/a?limit=500 1", "/a?limit=500 2", "/c refused: no"];
        assert_eq!(heard(&pieces).unwrap(), [&items[..], &next].concat());
    }

    #[test]
    fn what_ends_early_is_an_error() {
        assert!(heard(&["answer 13 1\n{\"items\":[1,"]).is_err());
        assert!(heard(&["answer 99 1\n{\"items\":[]}"]).is_err());
        assert!(heard(&["answer 12 1\n{\"items\":[]}"]).is_err());
        assert!(heard(&["Error from server\n"]).is_err());
    }
}
