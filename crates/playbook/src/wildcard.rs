//! Compiles shell wildcards as Python's `fnmatch` reads them.

use glob::Pattern;

/// Compiles a pattern with `*`, `?`, `[…]` and `[!…]`. `**` is `*`, and a `[` that is not closed stands for itself.
pub(crate) fn wildcard(text: &str) -> Pattern {
    let mut chars: Vec<char> = text.chars().collect();
    chars.dedup_by(|one, other| (*one, *other) == ('*', '*'));
    Pattern::new(&String::from_iter(&chars)).unwrap_or_else(|error| {
        // Only such a `[` is left to fail, and no later one can be closed either.
        let (before, rest) = chars.split_at(error.pos);
        let escaped = String::from_iter(before) + &String::from_iter(rest).replace('[', "[[]");
        Pattern::new(&escaped).unwrap_or_default()
    })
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
            ("[][*", "[][a", true),
            ("[ab][[", "b[[", true),
            (r"a\*", r"a\b", true),
        ] {
            assert_eq!(wildcard(pattern).matches(text), expected, "{pattern} {text}");
        }
    }
}
