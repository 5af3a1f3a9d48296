//! Wraps long lines between words on a terminal, keeping commands valid for copying and pasting.

/// Two blanks more than the line itself, for what goes on below it.
const DEEPER: usize = 2;
/// The commands that messages ask the operator to paste.
const COMMANDS: [&str; 2] = ["rrecover", "ssh-keygen"];

/// The text with no line longer than `width`, as far as its words allow.
pub fn wrapped(text: &str, width: usize) -> String {
    text.split('\n').map(|line| one(line, width)).collect::<Vec<_>>().join("\n")
}

fn one(line: &str, width: usize) -> String {
    let indent = line.len() - line.trim_start_matches(' ').len();
    let rest = &line[indent..];
    // What a host printed is shown as it is.
    if rest.starts_with("| ") || (seen(line) <= width && !rest.starts_with("`rrecover")) {
        return line.to_owned();
    }
    let mut text = " ".repeat(indent);
    if rest.starts_with("$ ") {
        return text + &shell(rest, indent, width);
    }
    let deeper = second_column(rest).filter(|at| indent + at <= width / 2).unwrap_or(DEEPER);
    let below = format!("\n{}", " ".repeat(indent + deeper));
    let mut at = indent;
    let words = words(rest);
    for (index, word) in words.iter().enumerate() {
        let long = seen(word);
        let fits = at + usize::from(index > 0) + long <= width;
        if index > 0 {
            text.push_str(if fits { " " } else { &below });
            at = if fits { at + 1 } else { indent + deeper };
        }
        match command(word).filter(|_| !fits || words.len() == 1) {
            // It has lines of its own; whatever comes behind it begins another one.
            Some(command) => {
                text.push_str(&shell(command, at, width));
                at = width;
            }
            // What is longer than a line goes on after a comma.
            None => {
                for part in word.split_inclusive(',') {
                    if at + seen(part) > width && at > indent + deeper {
                        text.push_str(&below);
                        at = indent + deeper;
                    }
                    text.push_str(part);
                    at += seen(part);
                }
            }
        }
    }
    text
}

/// The command in a word of prose, without its marks: a shell would take them for its own when the whole line
/// is pasted.
fn command(word: &str) -> Option<&str> {
    let marked = word.strip_prefix('`').and_then(|text| text.split_once('`'));
    let bare = match marked {
        Some((command, "" | "," | "." | ";")) => command,
        Some(_) => return None,
        None => word,
    };
    COMMANDS.iter().any(|name| bare.starts_with(name)).then_some(bare)
}

/// A command on as many lines as it needs, which a shell reads as one.
fn shell(command: &str, indent: usize, width: usize) -> String {
    let (mut text, mut at) = (String::new(), indent);
    let words = shell_words(command);
    for (index, word) in words.iter().enumerate() {
        let long = seen(word);
        let more = if index + 1 < words.len() { " \\".len() } else { 0 };
        if index > 0 && at + 1 + long + more > width {
            text.push_str(&format!(" \\\n{}", " ".repeat(indent + DEEPER)));
            at = indent + DEEPER;
        } else if index > 0 {
            text.push(' ');
            at += 1;
        }
        match word.strip_prefix('\'').and_then(|word| word.strip_suffix('\'')) {
            // A script that a host's shell reads may have several lines, too.
            Some(script) if index > 0 && words[index - 1] == "--" && at + long > width => {
                text.push_str(&format!(
                    "'{}'",
                    shell(script, indent + DEEPER, width.saturating_sub(2))
                ));
            }
            _ => text.push_str(word),
        }
        at += long;
    }
    text
}

/// Where the text of a list begins that stands beside its names: more than one blank is between them.
fn second_column(line: &str) -> Option<usize> {
    let (name, rest) = line.split_once("  ")?;
    let text = rest.trim_start_matches(' ');
    let gap = rest.len() - text.len() + 2;
    (!text.contains("  ")).then(|| seen(name) + gap)
}

/// How many columns a text takes, colours left out.
fn seen(text: &str) -> usize {
    let mut parts = text.split("\x1b[");
    let first = parts.next().unwrap_or_default().chars().count();
    let painted =
        parts.map(|part| part.split_once('m').map_or(part, |(_, text)| text).chars().count());
    first + painted.sum::<usize>()
}

/// Words of prose; a command in it is one of them.
fn words(line: &str) -> Vec<String> {
    let mut words: Vec<String> = Vec::new();
    let (mut command, mut marked) = (false, false);
    for word in line.split(' ') {
        let after = words.last().is_none_or(|last| last.ends_with(':'));
        match words.last_mut() {
            Some(last) if command => {
                last.push(' ');
                last.push_str(word);
            }
            _ => words.push(word.to_owned()),
        }
        if command {
            // Without marks it goes on to the end of the line.
            command = !(marked && word.contains('`'));
        } else {
            marked = word.rsplit_once('`').is_some_and(|(_, name)| COMMANDS.contains(&name));
            command = marked || (after && word == "rrecover");
        }
    }
    words
}

/// Words of a shell, quotes and all: a line may go on after each. An option stays with its value.
fn shell_words(line: &str) -> Vec<String> {
    let (mut words, mut quote) = (vec![String::new()], None);
    let mut letters = line.chars().peekable();
    while let Some(c) = letters.next() {
        let value = letters.peek() != Some(&'-');
        match (c, quote) {
            (' ', None) if value && words.last().is_some_and(|word| takes_value(word)) => {}
            (' ', None) => {
                words.push(String::new());
                continue;
            }
            ('\'' | '"', None) => quote = Some(c),
            (c, Some(open)) if c == open => quote = None,
            _ => {}
        }
        if let Some(word) = words.last_mut() {
            word.push(c);
        }
    }
    words
}

/// `-e`, `--shell`, with nothing behind it yet.
fn takes_value(word: &str) -> bool {
    word.len() > 1 && word.starts_with('-') && word != "--" && !word.contains([' ', '='])
}

#[cfg(test)]
mod tests {
    use super::wrapped;

    #[test]
    fn lines_break_between_words() {
        assert_eq!(wrapped("  one two three\nfour", 11), "  one two\n    three\nfour");
        assert_eq!(
            wrapped("\x1b[31mone two\x1b[0m", 7),
            "\x1b[31mone two\x1b[0m",
            "colours take no room"
        );
        assert_eq!(wrapped("longer than that", 4), "longer\n  than\n  that");
        assert_eq!(wrapped("set a=1,b=2,c=3 in d", 8), "set\n  a=1,\n  b=2,\n  c=3 in\n  d");
        assert_eq!(wrapped("    | what a host says", 10), "    | what a host says");
    }

    #[test]
    fn a_list_stays_one() {
        assert_eq!(
            wrapped("ping   asks every host\n  facts  asks more than that", 20),
            "ping   asks every\n       host\n  facts  asks more\n         than that"
        );
        assert_eq!(
            wrapped("a-long-name  for the list", 20),
            "a-long-name  for the\n  list",
            "half of the line is for the text"
        );
    }

    #[test]
    fn a_command_can_be_copied() {
        assert_eq!(
            wrapped("hint: say `rrecover play x -i y`, then wait", 20),
            "hint: say\n  rrecover play x \\\n    -i y\n  then wait"
        );
        assert_eq!(wrapped("next: rrecover play x -i y", 22), "next:\n  rrecover play x -i y");
        assert_eq!(wrapped("`rrecover runs` lists them", 30), "`rrecover runs` lists them");
        assert_eq!(
            wrapped("`rrecover exec a -- 'b; c \"d e\" f'`", 24),
            "rrecover exec a -- \\\n  'b; c \"d e\" f'"
        );
        assert_eq!(
            wrapped("`rrecover exec a -b -- 'b; c \"d e\" f'`", 15),
            "rrecover exec \\\n  a -b -- \\\n  'b; c \\\n    \"d e\" f'"
        );
        assert_eq!(
            wrapped("only then: `rrecover play x -i y`", 22),
            "only then:\n  rrecover play x -i y",
            "a shell takes its marks for its own"
        );
        assert_eq!(wrapped("  $ etcdctl put 'a b' c", 18), "  $ etcdctl put \\\n    'a b' c");
    }
}
