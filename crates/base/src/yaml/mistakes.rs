//! Translates parser errors into messages that explain how to fix the file.

/// What helps where nothing better is known.
pub(super) const LOOK: &str = "check indentation, colons and quotes here and on the lines above";

/// YAML takes the braces of a template for a mapping.
pub(super) const BARE_TEMPLATE: (&str, &str) =
    ("a value that begins with `{{` needs quotes", "put quotes around the whole value");

/// The parser's words, ours, and what to do. The first row whose words are in a complaint counts.
const KNOWN: [(&str, &str, &str); 11] = [
    (
        "mapping values are not allowed",
        "a colon is not allowed here",
        "put a value that contains `: ` in quotes, or add the colon that the line above needs",
    ),
    ("simple key", "expected `key: value`", LOOK),
    ("did not find expected key", "expected `key: value`", LOOK),
    ("expected '-' indicator", "expected a list item, which begins with `- `", LOOK),
    ("flow mapping", "expected `,` or `}`", "close the `{`, or put the value in quotes"),
    ("flow sequence", "expected `,` or `]`", "close the `[`, or put the value in quotes"),
    (
        "unknown anchor",
        "`*` refers to an anchor that does not exist",
        "if this is text, put it in quotes",
    ),
    (
        "unknown escape character",
        "unknown escape in double quotes",
        "write `\\\\` for a backslash, or use single quotes",
    ),
    ("indentation in quoted", "a quote is not closed", "add the closing quote"),
    ("unexpected end of stream", "a quote is not closed", "add the closing quote"),
    ("trailing content after", "text after the closing quote", "put the whole value in quotes"),
];

/// What is wrong and what to do. `line` is the text of the line that the parser points to.
pub(super) fn explained(complaint: &str, line: &str) -> (String, &'static str) {
    let word = |word| complaint.split([' ', ':']).any(|part| part == word);
    if word("tab") || word("tabs") || (word("whitespace") && line.contains('\t')) {
        return ("a tab where only spaces are allowed".to_owned(), "replace the tab with spaces");
    }
    if line.trim_start().starts_with("```") {
        let what = "this line is Markdown".to_owned();
        return (what, "delete the lines that begin with three backticks");
    }
    if line.contains(": {{") || line.trim_start().starts_with("- {{") {
        return (BARE_TEMPLATE.0.to_owned(), BARE_TEMPLATE.1);
    }
    if let Some(character) = complaint.strip_prefix("unexpected character: `") {
        let shown = match character.trim_end_matches('\'') {
            "`" => "a backtick".to_owned(),
            other => format!("`{other}`"),
        };
        return (format!("a value cannot begin with {shown}"), "put the value in quotes");
    }
    match KNOWN.into_iter().find(|(theirs, ..)| complaint.contains(theirs)) {
        Some((_, ours, hint)) => (ours.to_owned(), hint),
        None => (complaint.to_owned(), LOOK),
    }
}
