//! Defines where in a file a setting gets its value.

use crate::syntax::{Span, inside_quotes};

/// A value and its place in a file.
#[derive(Debug, Clone)]
pub(super) struct Assignment {
    /// The value; `None` if only running a shell could determine it.
    pub(super) value: Option<String>,
    pub(super) file: String,
    pub(super) syntax: Syntax,
    /// The bytes to replace when changing the value.
    pub(super) span: Span,
    /// The bytes to delete when removing the assignment.
    pub(super) whole: Span,
    /// Where another assignment of the same syntax can be inserted.
    pub(super) insert_at: usize,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Syntax {
    EnvironmentFile,
    /// `Environment=` in a unit or a drop-in.
    Unit,
    Shell,
    Flag,
    Yaml,
}

/// A unit file or script that contains commands.
#[derive(Clone, Copy)]
pub(super) struct Place<'a> {
    pub(super) path: &'a str,
    pub(super) text: &'a str,
}

impl<'a> Place<'a> {
    /// Returns the text of the word at `span`, without quotes.
    pub(super) fn word(self, span: &Span) -> &'a str {
        &self.text[inside_quotes(self.text, span)]
    }
}
