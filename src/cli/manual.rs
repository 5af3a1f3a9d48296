//! Generates a manual page for each command and each built-in playbook.
//!
//! Options come from the argument parser. Examples, exit codes, environment variables and files come from the tables
//! in `docs/reference/commands.md`, so that each is documented only once.

use super::playbook_help;
use clap::Command;
use clap_mangen::roff::{Inline, Roff, bold, roman};
use rrecover_base::error::{Failure, Kind, did_you_mean, near_matches};
use rrecover_recovery::catalog::reference::Reference;
use std::path::Path;

const REFERENCE: &str = include_str!("../../docs/reference/commands.md");
const PROGRAM: &str = "rrecover";
const SOURCE: &str = concat!("rrecover ", env!("CARGO_PKG_VERSION"));

/// One manual page.
pub(super) enum Page {
    /// The program or one of its commands.
    Command(Box<Command>),
    /// A built-in playbook.
    Playbook(Reference),
}

impl Page {
    /// Every page, the program's own first.
    pub(super) fn all(grammar: Command) -> Vec<Self> {
        fn add(command: &Command, pages: &mut Vec<Page>) {
            pages.push(Page::Command(Box::new(command.clone())));
            command.get_subcommands().for_each(|below| add(below, pages));
        }
        let mut grammar = grammar.disable_help_subcommand(true);
        grammar.build();
        let mut pages = Vec::new();
        add(&grammar, &mut pages);
        pages.extend(Reference::all().into_iter().map(Self::Playbook));
        pages
    }

    /// The page that the words name: `backup create`, `remove-node`, `play remove-node` or `rrecover-play`.
    pub(super) fn find(grammar: Command, words: &[String]) -> Result<Self, Failure> {
        let typed = words.join("-");
        let playbook = Reference::of(typed.trim_start_matches("play-").trim_start_matches("plan-"));
        if let Some(playbook) = playbook {
            return Ok(Self::Playbook(playbook));
        }
        let pages = Self::all(grammar);
        let topics: Vec<String> = pages.iter().map(Self::topic).collect();
        let is_meant =
            |page: &Self| page.name() == typed || page.topic().replace(' ', "-") == typed;
        pages.into_iter().find(is_meant).ok_or_else(|| {
            let typed = words.join(" ");
            let hint = did_you_mean(&near_matches(&typed, topics.iter().map(String::as_str)));
            let lists = "`rrecover --help` lists the commands, `rrecover playbooks` the playbooks";
            Failure::new(Kind::Usage, format!("there is no command or playbook `{typed}`"))
                .hint(hint.unwrap_or_else(|| lists.to_owned()))
        })
    }

    /// What follows `rrecover man` to show it; empty for the program's own page.
    pub(super) fn topic(&self) -> String {
        match self {
            Self::Command(command) => {
                let path = command.get_bin_name().unwrap_or(PROGRAM);
                path.trim_start_matches(PROGRAM).trim_start().to_owned()
            }
            Self::Playbook(playbook) => playbook.name.clone(),
        }
    }

    /// Its name for `man`: `rrecover-backup-create`, `rrecover-play-remove-node`.
    fn name(&self) -> String {
        match self {
            Self::Command(command) => command.get_display_name().unwrap_or(PROGRAM).to_owned(),
            Self::Playbook(playbook) => format!("{PROGRAM}-play-{}", playbook.name),
        }
    }

    /// The page as plain text.
    pub(super) fn text(self) -> String {
        match self {
            Self::Command(mut command) => command.render_long_help().to_string(),
            Self::Playbook(playbook) => playbook_help::text(&playbook),
        }
    }

    /// The page in roff.
    pub(super) fn roff(&self) -> Result<String, Failure> {
        match self {
            Self::Command(command) => command_page(command, &self.topic()),
            Self::Playbook(playbook) => Ok(playbook_page(playbook, &self.name())),
        }
    }
}

/// Writes every page as `NAME.1` into `directory`, which is created, and returns a summary. Old pages are overwritten.
pub(super) fn install(grammar: Command, directory: &Path) -> Result<String, Failure> {
    let failed = |error: std::io::Error| {
        Failure::new(Kind::Usage, format!("cannot write manual pages to `{}`", directory.display()))
            .cause(error)
            .hint("choose a directory that you can write to, such as `~/.local/share/man/man1`")
    };
    std::fs::create_dir_all(directory).map_err(failed)?;
    let pages = Page::all(grammar);
    for page in &pages {
        let file = directory.join(format!("{}.1", page.name()));
        std::fs::write(file, page.roff()?).map_err(failed)?;
    }
    Ok(format!("wrote {} manual pages to `{}`", pages.len(), directory.display()))
}

fn command_page(command: &Command, topic: &str) -> Result<String, Failure> {
    let mut more = Roff::new();
    let mut examples = table("Examples");
    examples.retain(|(line, _)| line.starts_with(&format!("`{PROGRAM} {topic}")));
    section(&mut more, "EXAMPLES", examples);
    let mut command = command.clone();
    if topic.is_empty() {
        // The long description only adds the exit codes.
        command = command.long_about(None);
        section(&mut more, "EXIT STATUS", table("Exit codes"));
        section(&mut more, "ENVIRONMENT", table("Environment"));
        section(&mut more, "FILES", table("Files"));
    } else {
        if topic == "play" {
            let entry = |playbook: Reference| {
                let title = playbook.title();
                (format!("{}(1)", Page::Playbook(playbook).name()), title)
            };
            section(&mut more, "PLAYBOOKS", Reference::all().into_iter().map(entry).collect());
        }
        more.control("SH", ["SEE ALSO"]).text([roman("rrecover(1)")]);
    }
    let mut page = Vec::new();
    clap_mangen::Man::new(command)
        .source(SOURCE)
        .render(&mut page)
        .map_err(|error| Failure::new(Kind::Usage, "cannot write the manual").cause(error))?;
    Ok(String::from_utf8_lossy(&page).into_owned() + &more.to_roff())
}

fn playbook_page(playbook: &Reference, name: &str) -> String {
    let mut page = Roff::new();
    page.control("TH", [name, "1", "", SOURCE, ""]);
    page.control("SH", ["NAME"]).text([roman(format!("{name} - {}", playbook.title()))]);
    let usage = [bold(format!("{PROGRAM} play {}", playbook.name)), roman(" [OPTIONS]")];
    page.control("SH", ["SYNOPSIS"]).text(usage).control("SH", ["DESCRIPTION"]);
    page.text(inline(&playbook.purpose));
    for note in &playbook.notes {
        page.control("PP", []).text(inline(note));
    }
    page.control("SH", ["EXAMPLES"]).control("nf", []);
    for example in &playbook.examples {
        page.text([roman(example)]);
    }
    page.control("fi", []);
    if !playbook.groups.is_empty() {
        page.control("SH", ["VARIABLES"]).text(inline("Set them with `-e`, or in the inventory."));
    }
    for group in &playbook.groups {
        page.control("SS", [group.title.as_str()]);
        for variable in &group.variables {
            let term = format!("`{}`={}", variable.name, variable.value);
            entry(&mut page, &term, &playbook_help::meaning(variable));
        }
    }
    page.control("SH", ["SEE ALSO"]).text([roman("rrecover(1), rrecover-play(1)")]);
    page.render()
}

/// Adds a list of terms and their meanings, unless it is empty.
fn section(page: &mut Roff, title: &str, entries: Vec<(String, String)>) {
    if !entries.is_empty() {
        page.control("SH", [title]);
    }
    for (term, meaning) in entries {
        entry(page, &term, &meaning);
    }
}

fn entry(page: &mut Roff, term: &str, meaning: &str) {
    page.control("TP", []).text(inline(term)).text(inline(meaning));
}

/// The rows of the two-column table under a heading of the reference page, with links reduced to their text.
fn table(heading: &str) -> Vec<(String, String)> {
    let heading = format!("## {heading}");
    let lines = REFERENCE.lines().skip_while(|line| *line != heading);
    let rows = lines.skip_while(|line| !line.starts_with("|-")).skip(1);
    let rows = rows.map_while(|row| row.strip_prefix("| ")?.strip_suffix(" |")?.split_once(" | "));
    rows.map(|(term, meaning)| (term.to_owned(), without_links(meaning))).collect()
}

fn without_links(markdown: &str) -> String {
    let link = markdown.split_once("](").and_then(|(before, rest)| {
        let ((before, text), (_, after)) = (before.rsplit_once('[')?, rest.split_once(')')?);
        Some(format!("{before}{text}{}", without_links(after)))
    });
    link.unwrap_or_else(|| markdown.to_owned())
}

/// Markdown with its code spans in bold.
fn inline(markdown: &str) -> Vec<Inline> {
    let spans = markdown.split('`').enumerate().filter(|(_, span)| !span.is_empty());
    spans.map(|(index, span)| if index % 2 == 1 { bold(span) } else { roman(span) }).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::Cli;
    use clap::Parser as _;

    #[test]
    fn every_example_parses() {
        let examples = table("Examples");
        assert!(examples.len() > 10);
        for (line, _) in examples {
            let parsed = Cli::try_parse_from(line.trim_matches('`').split(' '));
            assert!(!parsed.is_err_and(|error| error.use_stderr()), "{line}");
        }
    }
}
