//! Compiles shell wildcards as Python's `fnmatch` reads them.

use glob::Pattern;

/// Compiles a pattern with `*`, `?`, `[…]` and `[!…]`. `**` is `*`, and a `[` that is not closed stands for itself.
pub(crate) fn wildcard(text: &str) -> Pattern {
    let mut chars: Vec<char> = text.chars().collect();
    chars.dedup_by(|one, other| (*one, *other) == ('*', '*'));
    loop {
        match Pattern::new(&String::from_iter(&chars)) {
            Ok(pattern) => return pattern,
            // Only such a `[` is left to fail.
            Err(error) => drop(chars.splice(error.pos..=error.pos, "[[]".chars())),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::wildcard;

    #[test]
    fn patterns_match_as_in_python() {
        for (pattern, text, expected) in [
            ("node*", "node/1", true),
            ("node*", "Node1", false),
            ("a**b", "axyb", true),
            ("n?de", "nöde", true),
            ("node[1-3]", "node2", true),
            ("node[!1-3]", "node2", false),
            ("[]a]", "]", true),
            ("[^a]", "^", true),
            ("ü[1", "ü[1", true),
            ("[[", "[[", true),
            ("[]", "[]", true),
            ("[!]", "[!]", true),
            (r"a\*", r"a\b", true),
        ] {
            assert_eq!(wildcard(pattern).matches(text), expected, "{pattern} {text}");
        }
    }
}
