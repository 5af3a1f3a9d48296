//! Describes the acknowledged writes that a plan may lose.

use std::fmt;

/// Writes that the remaining cluster lacks, or may lack.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Loss {
    /// The host that has the writes; `None` stands for all writes that are newer than the restored data.
    pub host: Option<String>,
    /// The last revision that is kept; `None` if the data cannot be compared with what remains.
    pub(crate) after: Option<i64>,
    /// The revision of the host's data, if it is known.
    pub(crate) up_to: Option<i64>,
}

impl Loss {
    /// Returns whether confirming this loss also confirms `other`.
    pub(super) fn covers(&self, other: &Self) -> bool {
        let no_further = self.up_to.zip(other.up_to).is_none_or(|(agreed, now)| now <= agreed);
        self.host == other.host && self.after <= other.after && no_further
    }
}

impl fmt::Display for Loss {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (&self.host, self.after, self.up_to) {
            (None, Some(after), _) => write!(f, "writes after revision {after}, if any"),
            (None, None, _) => f.write_str("writes that the restored data lacks, if any"),
            // Two sides that ran independently may have different writes at the same revision.
            (Some(host), after, up_to) => {
                let up_to = up_to.map_or_else(String::new, |at| format!(", up to revision {at}"));
                let known = after.map_or_else(
                    || ", if any".to_owned(),
                    |at| format!(": at least those after revision {at}"),
                );
                write!(f, "writes that only the data on {host} has{up_to}{known}")
            }
        }
    }
}
