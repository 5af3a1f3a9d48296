//! Parses `key=value key="a value"` on the command line as Ansible does. Every value is a string, and spaces inside
//! quotes, `{{ … }}`, `{% … %}` and `{# … #}` are not separators.

use crate::words::{unescape, unquote, words};

/// The pairs of `text` in order.
pub(super) fn parse(text: &str) -> Result<Vec<(String, String)>, String> {
    let mut pairs = Vec::new();
    for word in words(text)?.into_iter().filter(|word| *word != "\\") {
        let word = unescape(word);
        let Some(at) = separator(&word) else {
            if word.trim().is_empty() {
                continue;
            }
            return Err(format!("`{}` is not `key=value`", word.trim()));
        };
        let (key, value) = (word[..at].trim(), word[at + 1..].trim());
        if key.is_empty() {
            return Err("the variable name before `=` is missing".into());
        }
        pairs.push((key.to_owned(), unquote(value).to_owned()));
    }
    if pairs.is_empty() { Err("no variable is given".into()) } else { Ok(pairs) }
}

/// The first `=` that is neither at the very front nor behind a backslash.
fn separator(word: &str) -> Option<usize> {
    let bytes = word.as_bytes();
    (1..bytes.len()).find(|at| bytes[*at] == b'=' && bytes[*at - 1] != b'\\')
}

#[cfg(test)]
mod tests {
    use super::parse;

    fn pairs(text: &str) -> Vec<(String, String)> {
        parse(text).unwrap()
    }

    fn pair(key: &str, value: &str) -> (String, String) {
        (key.to_owned(), value.to_owned())
    }

    #[test]
    fn spaces_in_quotes_and_templates_do_not_separate() {
        assert_eq!(pairs("a=1  b='x  y'"), [pair("a", "1"), pair("b", "x  y")]);
        assert_eq!(pairs("a={{ b  + 'c' }} d=e"), [pair("a", "{{ b  + 'c' }}"), pair("d", "e")]);
        assert_eq!(pairs("a=b=c"), [pair("a", "b=c")]);
        assert_eq!(pairs(r"a=x\ty"), [pair("a", "x\ty")]);
    }

    #[test]
    fn what_sets_nothing_is_refused() {
        assert!(parse("a").is_err());
        assert!(parse("a='x").is_err());
        assert!(parse(" ").is_err());
    }
}
