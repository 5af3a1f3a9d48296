//! Prompts for secrets without echoing them.

use rrecover_base::redact::Secret;
use rrecover_report::without_spinner;
use rustix::termios::{LocalModes, OptionalActions, tcgetattr, tcsetattr};
use std::collections::BTreeMap;
use std::fs::{File, OpenOptions};
use std::io::{BufRead, BufReader, Write};
use std::sync::{Mutex, PoisonError};

/// Asks on the controlling terminal without showing what is typed.
pub(crate) fn ask_secret(prompt: &str) -> std::io::Result<Secret> {
    without_spinner(|| ask(prompt))
}

/// Reads a password only the first time that its prompt or path is given. A replay on a host loads the inventory too.
pub(crate) fn once(
    source: &str,
    read: impl FnOnce(&str) -> std::io::Result<Secret>,
) -> std::io::Result<Secret> {
    static KNOWN: Mutex<BTreeMap<String, Secret>> = Mutex::new(BTreeMap::new());
    let mut known = KNOWN.lock().unwrap_or_else(PoisonError::into_inner);
    let secret = known.get(source).cloned().map_or_else(|| read(source), Ok)?;
    known.insert(source.to_owned(), secret.clone());
    Ok(secret)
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
