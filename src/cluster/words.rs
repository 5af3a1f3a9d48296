//! Lists, plurals and commands in sentences.

/// `a, b and c`, or with another word between the last two.
pub(super) fn listed(names: &[String], word: &str) -> String {
    match names {
        [] => String::new(),
        [one] => one.clone(),
        [more @ .., last] => format!("{} {word} {last}", more.join(", ")),
    }
}

/// The form of a word for this number.
pub(super) fn are(count: usize, one: &'static str, more: &'static str) -> &'static str {
    if count == 1 { one } else { more }
}

/// A path as one word of a command.
pub(super) fn shell_word(text: &str) -> String {
    let plain = |c: char| c.is_ascii_alphanumeric() || "/._-".contains(c);
    if text.chars().all(plain) {
        text.to_owned()
    } else {
        format!("'{}'", text.replace('\'', r"'\''"))
    }
}

/// What brings a cluster back, whatever broke it.
pub(super) const PLAY: &str = "rrecover play recover-control-plane";
