//! Says how the pages of a list are asked for.

use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};

/// The query with which a list is asked for in pages.
pub(super) const FIRST_PAGE: &str = "limit=500";

/// The request for an object, a whole list, or one of its pages.
pub(super) struct Page {
    /// The path of the first page, as the caller has named it.
    pub(super) path: String,
    limit: u32,
    /// The `continue` token of the page before; empty for the first.
    token: String,
}

impl Page {
    pub(super) fn first(path: &str) -> Self {
        Self { path: path.to_owned(), limit: 500, token: String::new() }
    }

    /// Returns the line that `list.sh` reads.
    pub(super) fn line(&self) -> String {
        let Self { path, limit, token } = self;
        if token.is_empty() {
            return format!("{path}\n");
        }
        let sized = path.replacen(FIRST_PAGE, &format!("limit={limit}"), 1);
        format!("{sized}&continue={}\n", utf8_percent_encode(token, NON_ALPHANUMERIC))
    }

    /// Returns the page after this one, which has taken so many `seconds` and had this `token`. For each page, etcd counts
    /// all objects that are left, so many small ones come at once.
    pub(super) fn next(self, token: String, seconds: Option<f64>) -> Option<Self> {
        let limit = match seconds {
            Some(..1.0) if self.limit < 16_000 => self.limit * 2,
            Some(3.0..) if self.limit > 50 => self.limit / 2,
            _ => self.limit,
        };
        (!token.is_empty()).then_some(Self { limit, token, ..self })
    }
}
