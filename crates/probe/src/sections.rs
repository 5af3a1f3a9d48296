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
    /// an error, because the lines after it cannot be trusted either.
    pub(super) fn parse(text: &'a str) -> Result<Self, FrameError> {
        Self::of(text.lines())
    }

    /// Like [`Self::parse`], but a line keeps its carriage return.
    pub(super) fn exact(text: &'a str) -> Result<Self, FrameError> {
        Self::of(text.split('\n'))
    }

    fn of(lines: impl Iterator<Item = &'a str>) -> Result<Self, FrameError> {
        let mut sections: Vec<(&str, Vec<&str>)> = Vec::new();
        for line in lines.filter(|line| !line.is_empty()) {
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

    /// Returns a copy of the lines of a section.
    pub(super) fn owned(&self, name: &str) -> Vec<String> {
        self.lines(name).iter().map(ToString::to_string).collect()
    }

    pub(super) fn text(&self, name: &str) -> Option<String> {
        self.get(name).map(|lines| lines.iter().flat_map(|line| [*line, "\n"]).collect())
    }
}

/// Returns a unit's property from the lines of `systemctl show`.
pub(super) fn property<'a>(lines: &[&'a str], name: &str) -> Option<&'a str> {
    lines.iter().find_map(|line| line.strip_prefix(name)?.strip_prefix('='))
}

/// Returns the value of the first line `NAME VALUE`.
pub(super) fn value<'a>(lines: &[&'a str], name: &str) -> Option<&'a str> {
    values(lines, name).next()
}

/// Returns the values of all lines `NAME VALUE`.
pub(super) fn values<'a>(lines: &[&'a str], name: &str) -> impl Iterator<Item = &'a str> {
    lines.iter().filter_map(move |line| line.strip_prefix(name)?.strip_prefix(' '))
}
