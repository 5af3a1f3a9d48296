//! Parses an API server's responses as a stream, so that only one object of a JSON list is in memory at a time.

use super::paging::Requests;
use bytes::Bytes;
use serde::de::{
    DeserializeSeed, Deserializer, Error as _, IgnoredAny, MapAccess, SeqAccess, Visitor,
};
use serde_json::Value;
use std::fmt;
use std::io::{self, BufRead as _, BufReader, ErrorKind, Read, Write};
use tokio::sync::mpsc::Receiver;

/// Asks for the page with a list's `continue` token, unless that is empty.
pub(super) type More<'a> = &'a mut dyn FnMut(&str) -> io::Result<()>;

/// Takes what an API server says.
pub(super) trait Take: Send + 'static {
    /// The form of the answers that is asked for. JSON may come all the same.
    const ANSWER: &str = "application/json";

    /// An object, a resource, or a group: whatever the answer for that path is a list of.
    fn item(&mut self, path: &str, item: Value);

    /// There is no answer for that path, and why.
    fn refused(&mut self, path: &str, reason: String);

    /// A whole answer, or a page of it.
    fn page(&mut self, path: &str, page: &mut dyn Read, more: More<'_>) -> io::Result<()>
    where
        Self: Sized,
    {
        json(path, page, more, self)
    }
}

/// Sends the requests, and reads the output of `list.sh` for each.
pub(super) fn answers<T: Take>(
    mut requests: Requests<impl Write>,
    pieces: Receiver<Bytes>,
    mut taker: T,
) -> io::Result<T> {
    let mut input = BufReader::with_capacity(64 << 10, Pieces { pieces, piece: Bytes::new() });
    while let Some(path) = requests.next()? {
        let mut line = String::new();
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
        if let Some(Ok(seconds)) = words.next().map(str::parse) {
            requests.took(seconds);
        }
        if word == Some("answer") {
            taker.page(&path, &mut page, &mut |token| requests.continue_at(token))?;
        } else {
            let mut reason = Vec::new();
            page.read_to_end(&mut reason)?;
            let (status, text) =
                (serde_json::from_slice::<Value>(&reason), String::from_utf8_lossy(&reason));
            let message = status.as_ref().ok().and_then(|it| it["message"].as_str());
            taker.refused(&path, message.unwrap_or(&text).trim_end().replace('\n', " "));
        }
        io::copy(&mut page, &mut io::sink())?;
        if page.limit() > 0 {
            return Err(ErrorKind::UnexpectedEof.into());
        }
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
pub(super) fn json<T: Take>(
    path: &str,
    page: &mut dyn Read,
    more: More<'_>,
    taker: &mut T,
) -> io::Result<()> {
    let mut input = serde_json::Deserializer::from_reader(BufReader::new(page));
    DeserializeSeed::deserialize(Document { path, more, taker }, &mut input)
        .map_err(io::Error::from)
}

struct Document<'a, T> {
    path: &'a str,
    more: More<'a>,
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
                "metadata" => {
                    let token = map.next_value::<Value>()?["continue"].take();
                    (self.more)(token.as_str().unwrap_or_default()).map_err(A::Error::custom)?;
                }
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

    /// Returns what is heard for `/a?limit=500` and `/b`, and then the requests.
    fn heard(pieces: &[&'static str]) -> io::Result<Vec<String>> {
        let (sender, receiver) = channel(8);
        for piece in pieces {
            sender.try_send(Bytes::from_static(piece.as_bytes())).unwrap();
        }
        drop(sender);
        let mut sent = Vec::new();
        let requests = Requests::new(&mut sent, &["/a?limit=500", "/b"].map(str::to_owned));
        let heard = answers(requests, receiver, Heard::default())?.0;
        Ok([heard, vec![String::from_utf8(sent).unwrap()]].concat())
    }

    #[test]
    fn a_list_is_continued_and_may_be_cut_anywhere_between_pieces() {
        let pieces = [
            "answer 44 0.2\n{\"metadata\":{\"continue\":\"t1\"},\"items\":[1,",
            "2]}refused 17 0.1\n{\"message\":\"no\"}\nans",
            "wer 42 4.0\n{\"items\":[3],\"metadata\":{\"continue\":\"t2\"}}answer 14 unknown\n{\"items\":null}",
        ];
        let sent = "/a?limit=500\n/b\n/a?limit=1000&continue=t1\n/a?limit=500&continue=t2\n";
        let expected =
            ["/a?limit=500 1", "/a?limit=500 2", "/b refused: no", "/a?limit=500 3", sent];
        assert_eq!(heard(&pieces).unwrap(), expected);
    }

    #[test]
    fn what_ends_early_is_an_error() {
        assert!(heard(&["answer 13 1\n{\"items\":[1,"]).is_err());
        assert!(heard(&["answer 99 1\n{\"items\":[]}"]).is_err());
        assert!(heard(&["answer 12 1\n{\"items\":[]}"]).is_err());
        assert!(heard(&["Error from server\n"]).is_err());
    }
}
