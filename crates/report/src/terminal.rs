//! Writes to stdout and stderr, redacting secrets and drawing the spinner.

use super::style::Style;
use super::table::folded;
use super::wrap::wrapped;
use indicatif::{ProgressBar, ProgressStyle};
use rrecover_base::redact::Redactor;
use rustix::termios::tcgetwinsize;
use serde_json::Value;
use std::io::{IsTerminal, Write};
use std::sync::LazyLock;
use std::time::Duration;

/// The spinner's template for an activity and its elapsed time.
const BUSY: &str = "{spinner} {msg} {elapsed}";
/// The template for a transfer of unknown size.
const MOVING: &str = "{spinner} {msg} {binary_bytes} {binary_bytes_per_sec} {elapsed}";
/// The template for a transfer of known size.
const MOVING_OF: &str =
    "{spinner} {msg} {binary_bytes}/{binary_total_bytes} {binary_bytes_per_sec} {eta} left";

/// The spinner, which all writers in the process share.
static SPINNER: LazyLock<ProgressBar> = LazyLock::new(|| {
    let spinner = ProgressBar::new_spinner();
    // Until something goes on there is nothing to draw.
    spinner.finish_and_clear();
    spinner
});

/// Wraps stdout and stderr, and knows whether each is a terminal.
pub struct Terminal {
    result: Box<dyn Write + Send>,
    talk: Box<dyn Write + Send>,
    style: Style,
    result_style: Style,
    spinner: Option<ProgressBar>,
    redactor: Redactor,
}

impl std::fmt::Debug for Terminal {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Terminal").field("style", &self.style).finish_non_exhaustive()
    }
}

impl Terminal {
    /// The process's own; colour and a spinner only on a terminal, and no colour when `NO_COLOR`
    /// is set to anything.
    /// All output is redacted with the secrets that `redactor` knows at the time of writing.
    pub fn process(no_color: bool, redactor: Redactor) -> Self {
        let (result, talk) = (std::io::stdout(), std::io::stderr());
        let style =
            |terminal: bool| if terminal && !no_color { Style::Colour } else { Style::Plain };
        let spinner = talk.is_terminal().then(|| SPINNER.clone());
        Self {
            result_style: style(result.is_terminal()),
            style: style(talk.is_terminal()),
            result: Box::new(result),
            talk: Box::new(talk),
            spinner,
            redactor,
        }
    }

    /// For tests and files: plain text into these writers.
    pub fn plain(result: Box<dyn Write + Send>, talk: Box<dyn Write + Send>) -> Self {
        Self {
            result,
            talk,
            style: Style::Plain,
            result_style: Style::Plain,
            spinner: None,
            redactor: Redactor::default(),
        }
    }

    /// How wide stderr is; `None` if it is not a terminal.
    pub fn columns(&self) -> Option<usize> {
        self.spinner.as_ref().map(|_| columns().unwrap_or(80))
    }

    /// Changes the spinner's message without resetting its timer.
    pub(super) fn rename(&mut self, with: &str) {
        if let Some(spinner) = &self.spinner {
            spinner.set_message(self.redactor.clean(with));
        }
    }

    /// How text on stderr is painted.
    pub fn style(&self) -> Style {
        self.style
    }

    /// How text on stdout is painted.
    pub fn result_style(&self) -> Style {
        self.result_style
    }

    /// Writes a line of the result to stdout. A reader that went away is no error: what happens on
    /// the hosts matters more.
    pub fn result(&mut self, line: &str) {
        let line = self.redactor.clean(line);
        write_line(&mut self.result, self.spinner.as_ref(), &line);
    }

    /// Writes a text of the result that people read: long lines break between words on a terminal.
    pub fn page(&mut self, text: &str) {
        let seen = std::io::stdout().is_terminal();
        let line = match columns().filter(|_| seen && self.spinner.is_some()) {
            Some(columns) => wrapped(&folded(text, columns), columns),
            None => text.to_owned(),
        };
        self.result(&line);
    }

    /// Writes a line of talk to stderr; a long one breaks between words on a terminal.
    pub fn talk(&mut self, line: &str) {
        let line = self.redactor.clean(line);
        let line = match columns().filter(|_| self.spinner.is_some()) {
            Some(columns) => wrapped(&line, columns),
            None => line,
        };
        write_line(&mut self.talk, self.spinner.as_ref(), &line);
    }

    /// Writes data to stdout as one line of JSON.
    pub fn data(&mut self, value: Value) {
        let line = self.redactor.clean_value(value).to_string();
        write_line(&mut self.result, self.spinner.as_ref(), &line);
    }

    /// Shows the spinner with this message, on a terminal.
    pub fn busy(&mut self, with: &str) {
        if let Some(spinner) = &self.spinner {
            // Restart the elapsed time for the new activity.
            spinner.reset();
        }
        self.show(BUSY, with);
    }

    /// Shows the progress of the transfer `what`, on a terminal; `of` is its size, if known.
    pub fn moving(&mut self, what: &str, of: Option<u64>) {
        if let Some(spinner) = &self.spinner {
            spinner.reset();
            match of {
                Some(bytes) => spinner.set_length(bytes),
                None => spinner.unset_length(),
            }
        }
        self.show(if of.is_some() { MOVING_OF } else { MOVING }, what);
    }

    /// Returns a callback that adds transferred bytes to the progress display.
    pub fn meter(&self) -> impl Fn(u64) + Send + Sync + use<> {
        let spinner = self.spinner.clone();
        move |bytes| {
            if let Some(spinner) = &spinner {
                spinner.inc(bytes);
            }
        }
    }

    fn show(&self, template: &str, message: &str) {
        if let Some(spinner) = &self.spinner {
            if let Ok(style) = ProgressStyle::with_template(template) {
                spinner.set_style(style);
            }
            spinner.set_message(self.redactor.clean(message));
            spinner.enable_steady_tick(Duration::from_millis(120));
        }
    }

    /// Clears the spinner.
    pub fn idle(&mut self) {
        if let Some(spinner) = &self.spinner {
            spinner.disable_steady_tick();
            spinner.finish_and_clear();
        }
    }
}

/// Does something with the terminal, such as asking for a password, while the spinner is out of the way.
pub fn without_spinner<T>(what: impl FnOnce() -> T) -> T {
    SPINNER.suspend(what)
}

/// How wide the operator's terminal is, where stderr is one.
fn columns() -> Option<usize> {
    let size = tcgetwinsize(std::io::stderr()).ok()?;
    Some(usize::from(size.ws_col)).filter(|columns| *columns > 0)
}

/// Writes a line whole, with the spinner out of the way.
fn write_line(to: &mut dyn Write, spinner: Option<&ProgressBar>, line: &str) {
    let mut write = || {
        let _ = to.write_all(format!("{line}\n").as_bytes()).and_then(|()| to.flush());
    };
    match spinner {
        Some(spinner) => spinner.suspend(write),
        None => write(),
    }
}
