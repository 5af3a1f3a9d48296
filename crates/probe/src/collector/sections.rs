//! Parses probe output. A section is a line `== NAME` and lines prefixed with `|`. The last section is `end`.

/// The sections of a probe script's output, in order.
#[derive(Debug, Default)]
pub(super) struct Sections<'a>(Vec<(&'a str, Vec<&'a str>)>);

/// The output does not have the format that probe scripts print.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum FrameError {
    /// The output contains a line that the probe script did not print.
    #[error("the probe output contains an unexpected line: `{0}`")]
    Foreign(String),
    /// The last section is missing.
    #[error("the probe output is truncated")]
    Short,
}

impl<'a> Sections<'a> {
    /// Parses the whole output and ignores empty lines. Any other unexpected line, for example from a login script, is
    /// an error, because the lines after it cannot be trusted either. A line keeps its carriage return.
    pub(super) fn parse(text: &'a str) -> Result<Self, FrameError> {
        let mut sections: Vec<(&str, Vec<&str>)> = Vec::new();
        for line in text.split('\n').filter(|line| !line.is_empty()) {
            if let Some(name) = line.strip_prefix("== ") {
                sections.push((name, Vec::new()));
            } else if let (Some(content), Some((_, lines))) =
                (line.strip_prefix('|'), sections.last_mut())
            {
                lines.push(content);
            } else {
                // The line could contain anything, so the error quotes only enough to identify its source.
                return Err(FrameError::Foreign(line.chars().take(80).collect()));
            }
        }
        if sections.last().is_none_or(|(name, _)| *name != "end") {
            return Err(FrameError::Short);
        }
        Ok(Self(sections))
    }

    pub(super) fn all(&self) -> impl Iterator<Item = (&'a str, &[&'a str])> {
        self.0.iter().map(|(name, lines)| (*name, lines.as_slice()))
    }

    pub(super) fn get(&self, name: &str) -> Option<&[&'a str]> {
        self.0.iter().find(|(found, _)| *found == name).map(|(_, lines)| lines.as_slice())
    }

    /// Returns a section's lines, or an empty slice if the section is missing.
    pub(super) fn lines(&self, name: &str) -> &[&'a str] {
        self.get(name).unwrap_or_default()
    }
}
