//! Prompts for secrets without echoing them.

use crate::redact::Secret;
use crate::report::without_spinner;
use rustix::termios::{LocalModes, OptionalActions, tcgetattr, tcsetattr};
use std::fs::{File, OpenOptions};
use std::io::{BufRead, BufReader, Write};

/// Asks on the controlling terminal without showing what is typed.
pub fn ask_secret(prompt: &str) -> std::io::Result<Secret> {
    without_spinner(|| ask(prompt))
}

fn ask(prompt: &str) -> std::io::Result<Secret> {
    let mut tty = OpenOptions::new().read(true).write(true).open("/dev/tty")?;
    let before = tcgetattr(&tty)?;
    let mut silent = before.clone();
    silent.local_modes.remove(LocalModes::ECHO);
    // Before the prompt: what is typed right after it must be neither seen nor lost.
    tcsetattr(&tty, OptionalActions::Flush, &silent)?;
    let answer = tty.write_all(prompt.as_bytes()).and_then(|()| read_line(&tty));
    tcsetattr(&tty, OptionalActions::Flush, &before)?;
    tty.write_all(b"\n")?;
    answer
}

fn read_line(tty: &File) -> std::io::Result<Secret> {
    let mut line = zeroize::Zeroizing::new(String::new());
    BufReader::new(tty).read_line(&mut line)?;
    Ok(Secret::new(line.trim_end_matches(['\r', '\n'])))
}
