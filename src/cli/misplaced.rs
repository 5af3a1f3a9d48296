//! Suggests the intended command when an option precedes the subcommand, or an inventory lacks `-i`.

use super::Cli;
use clap::CommandFactory;
use clap::error::{ContextKind, ContextValue, ErrorKind};
use rrecover_base::error::{Failure, Kind};
use rrecover_base::quote;
use rrecover_playbook::journal::clean_arguments;
use std::path::Path;

/// Returns a usage error that suggests the corrected command, if a word is misplaced or `-i` is missing.
pub(super) fn meant(error: &clap::Error, words: &[String]) -> Option<Failure> {
    let Some(ContextValue::String(stranger)) = error.get(ContextKind::InvalidArg) else {
        return None;
    };
    if error.kind() != ErrorKind::UnknownArgument {
        return None;
    }
    let mut words = clean_arguments(words).split_off(1);
    let message = if words.first()?.starts_with('-') {
        let cli = Cli::command();
        let place = words.iter().position(|word| cli.find_subcommand(word).is_some())?;
        let command = words.remove(place);
        words.insert(0, command);
        format!("`{stranger}` is an option of a command, and must follow the command")
    } else if !stranger.starts_with('-') && Path::new(stranger).exists() {
        let place = words.iter().position(|word| word == stranger)?;
        words.insert(place, "-i".to_owned());
        format!("`{stranger}` is an unexpected argument; an inventory needs `-i`")
    } else {
        return None;
    };
    let words: Vec<String> = words.iter().map(|word| quote(word)).collect();
    let hint = format!("did you mean `rrecover {}`?", words.join(" "));
    Some(Failure::new(Kind::Usage, message).hint(hint))
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::Parser;

    fn hint(words: &[&str]) -> Option<String> {
        let words: Vec<String> = words.iter().map(ToString::to_string).collect();
        let error = Cli::try_parse_from(&words).unwrap_err();
        meant(&error, &words)?.hints.into_iter().next()
    }

    #[test]
    fn words_in_the_wrong_place_are_put_right() {
        let right = Some("did you mean `rrecover diagnose -i /tmp`?".to_owned());
        assert_eq!(hint(&["rrecover", "-i", "/tmp", "diagnose"]), right);
        assert_eq!(hint(&["rrecover", "diagnose", "/tmp"]), right);
        assert_eq!(hint(&["rrecover", "diagnose", "/nonexistent"]), None);
        assert_eq!(hint(&["rrecover", "diagnose", "--nonsense"]), None);
    }
}
