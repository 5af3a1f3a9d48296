//! Sends requests to `list.sh`, and asks for each further page of a list as soon as its token is known.

use std::collections::VecDeque;
use std::io::{self, Write};

/// The query with which a list is asked for in pages.
pub(super) const FIRST_PAGE: &str = "limit=500";
/// The most requests without an answer. They fit into a pipe, so that sending never waits for an answer to be read.
const AHEAD: usize = 16;

/// The requests, in the order of their answers.
pub(super) struct Requests<W> {
    into: W,
    waiting: VecDeque<String>,
    /// The path of each that was sent, as the caller has named it, and the size of its page.
    sent: VecDeque<(String, u32)>,
    /// The same for the answer that is being read, with the size of the next page.
    current: (String, u32),
}

impl<W: Write> Requests<W> {
    pub(super) fn new(into: W, paths: &[String]) -> Self {
        let (sent, current) = Default::default();
        Self { into, waiting: paths.to_vec().into(), sent, current }
    }

    /// Sends more requests, and returns the path of the next answer; `None` after the last.
    pub(super) fn next(&mut self) -> io::Result<Option<String>> {
        while self.sent.len() < AHEAD
            && let Some(path) = self.waiting.pop_front()
        {
            self.into.write_all(format!("{path}\n").as_bytes())?;
            self.sent.push_back((path, 500));
        }
        let Some(next) = self.sent.pop_front() else { return Ok(None) };
        self.current = next;
        Ok(Some(self.current.0.clone()))
    }

    /// Notes how long the current page has taken. For each page, etcd counts all objects that are left, so many small
    /// ones come at once.
    pub(super) fn took(&mut self, seconds: f64) {
        let limit = &mut self.current.1;
        if seconds < 1.0 && *limit < 16_000 {
            *limit *= 2;
        } else if seconds >= 3.0 && *limit > 50 {
            *limit /= 2;
        }
    }

    /// Asks for the page after the current one, unless its `token` is empty.
    pub(super) fn continue_at(&mut self, token: &str) -> io::Result<()> {
        let (path, limit) = &self.current;
        if token.is_empty() {
            return Ok(());
        }
        let token =
            percent_encoding::utf8_percent_encode(token, percent_encoding::NON_ALPHANUMERIC);
        let page = path.replacen(FIRST_PAGE, &format!("limit={limit}"), 1);
        self.into.write_all(format!("{page}&continue={token}\n").as_bytes())?;
        self.sent.push_back(self.current.clone());
        Ok(())
    }
}
