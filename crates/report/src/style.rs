//! Colours text on a terminal.

use rrecover_playbook::event::Status;

/// Whether text is painted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Style {
    /// Letters only.
    Plain,
    /// With ANSI colours.
    Colour,
}

impl Style {
    fn paint(self, code: &str, text: &str) -> String {
        match self {
            Self::Plain => text.to_owned(),
            Self::Colour => format!("\x1b[{code}m{text}\x1b[0m"),
        }
    }

    /// A heading.
    pub fn bold(self, text: &str) -> String {
        self.paint("1", text)
    }

    /// Green, for success.
    pub fn good(self, text: &str) -> String {
        self.paint("32", text)
    }

    /// Yellow, for a change or a warning.
    pub fn notable(self, text: &str) -> String {
        self.paint("33", text)
    }

    /// What went wrong.
    pub fn bad(self, text: &str) -> String {
        self.paint("31", text)
    }

    /// What matters less.
    pub fn dim(self, text: &str) -> String {
        self.paint("2", text)
    }

    /// A task's status, in a word of fixed width.
    pub fn status(self, status: Status, ignored: bool) -> String {
        self.status_of(status, ignored, false)
    }

    /// The same; under check mode nothing is changed.
    pub fn status_of(self, status: Status, ignored: bool, check: bool) -> String {
        let word = match status {
            Status::Ok => "ok",
            Status::Changed if check => "would change",
            Status::Changed => "changed",
            Status::Skipped => "skipped",
            Status::Failed if ignored => "ignored",
            Status::Failed => "failed",
            Status::Unreachable => "unreachable",
            Status::Unknown => "unknown",
        };
        let word = format!("{word:<11}");
        match status {
            Status::Ok => self.good(&word),
            Status::Changed => self.notable(&word),
            Status::Skipped => self.dim(&word),
            Status::Failed if ignored => self.notable(&word),
            Status::Failed | Status::Unreachable | Status::Unknown => self.bad(&word),
        }
    }
}

/// Replaces control characters, so that a host's output cannot control the terminal.
pub(super) fn harmless(text: &str) -> String {
    text.chars()
        .map(|c| if c.is_control() && c != '\n' && c != '\t' { '\u{fffd}' } else { c })
        .collect()
}
