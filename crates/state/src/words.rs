//! Formats lists, plurals and commands for messages.

/// Joins names as `a, b and c`, with `word` between the last two.
pub fn listed(names: &[String], word: &str) -> String {
    match names {
        [] => String::new(),
        [one] => one.clone(),
        [more @ .., last] => format!("{} {word} {last}", more.join(", ")),
    }
}

pub fn are(count: usize, one: &'static str, more: &'static str) -> &'static str {
    if count == 1 { one } else { more }
}

/// Quotes a path for the shell, if necessary.
pub fn shell_word(text: &str) -> String {
    let plain = |c: char| c.is_ascii_alphanumeric() || "/._-".contains(c);
    if text.chars().all(plain) {
        text.to_owned()
    } else {
        format!("'{}'", text.replace('\'', r"'\''"))
    }
}

/// The general recovery command, for any kind of failure.
pub const PLAY: &str = "rrecover play recover-control-plane";
