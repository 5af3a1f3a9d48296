//! Detects no-break spaces where YAML needs plain ones.
//!
//! They come from web pages and word processors, and look like any other space. YAML treats them as letters, so
//! `key: value` becomes one string, and the lines below it get the wrong parent.

use crate::error::{Location, Problem};
use crate::text;

pub(super) const NO_BREAK: char = '\u{a0}';

/// How many lines above the place where the parser gives up the reason may stand.
const ABOVE: usize = 3;

/// Refuses a text without quotes that begins its line and is a key or an indentation to whoever reads it.
pub(super) fn check(file: &str, text: &str, at: &Location) -> Result<(), Problem> {
    let Some(line) = text.lines().nth(at.line.saturating_sub(1)) else { return Ok(()) };
    let begins = line.chars().take(at.column - 1).all(|c| c == ' ' || c == '-');
    match place(line).filter(|_| begins) {
        Some(column) => Err(problem(file, at.line, column)),
        None => Ok(()),
    }
}

/// The reason why the parser gives up at `line`, when it is such a space there or just above.
pub(super) fn misplaced(file: &str, text: &str, line: usize) -> Option<Problem> {
    let first = line.saturating_sub(ABOVE).max(1);
    let mut lines = (1..).zip(text.lines()).skip(first - 1).take(ABOVE + 1);
    lines.find_map(|(number, line)| Some(problem(file, number, place(line)?)))
}

/// The column, from 1, of a no-break space in the indentation of a line or right behind its `key:` or `-`.
fn place(line: &str) -> Option<usize> {
    let blank = |c: char| c == ' ' || c == NO_BREAK;
    let body = line.trim_start_matches(|c: char| blank(c) || c == '-');
    let before = line.len() - body.len();
    let key =
        body.find(':').filter(|at| !body[..*at].contains(|c: char| blank(c) || "#'\"".contains(c)));
    let behind = key.filter(|at| body[at + 1..].starts_with(NO_BREAK)).map(|at| before + at + 1);
    let at = line[..before].find(NO_BREAK).or(behind)?;
    Some(line[..at].chars().count() + 1)
}

fn problem(file: &str, line: usize, column: usize) -> Problem {
    let code = text::code(NO_BREAK);
    Problem::at(
        Location::new(file, line, column),
        format!("not valid YAML: this is a no-break space ({code}), which only looks like a space"),
    )
    .hint("replace the character with a plain space")
}

#[cfg(test)]
mod tests {
    use crate::yaml::parse;

    #[test]
    fn a_no_break_space_that_hides_a_key_is_named() {
        for (text, line, column) in [
            ("a:\u{a0}1\n", 1, 3),
            ("a:\u{a0}1\nb: 2\n", 1, 3),
            ("a: 1\nb:\u{a0}2\n", 2, 3),
            ("a:\n\u{a0}\u{a0}b: 1\n", 2, 1),
            ("a:\n  b:\u{a0}1\n  c: 2\n", 2, 5),
            ("- a\n-\u{a0}b\n", 2, 2),
        ] {
            let problem = parse("t.yml", text).unwrap_err();
            assert!(problem.message.contains("no-break space (U+00A0)"), "{text:?}: {problem}");
            let at = problem.location.unwrap();
            assert_eq!((at.line, at.column), (line, column), "{text:?}");
        }
    }

    #[test]
    fn text_may_have_no_break_spaces() {
        for text in [
            "a: 10\u{a0}000 km\n",
            "a: 'x:\u{a0}1'\n",
            "a: |\n  b:\u{a0}1\n",
            "# b:\u{a0}1\na: 1\n",
            "a: see:\u{a0}there\n",
        ] {
            assert!(parse("t.yml", text).is_ok(), "{text:?}");
        }
    }
}
