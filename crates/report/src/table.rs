//! Formats rows as aligned columns.

/// Rows as text, each column as wide as its longest cell, two blanks between.
pub fn table(rows: &[Vec<String>]) -> String {
    let columns = rows.iter().map(Vec::len).max().unwrap_or(0);
    let width = |column: usize| {
        rows.iter().filter_map(|row| row.get(column)).map(|cell| cell.chars().count()).max()
    };
    let widths: Vec<usize> = (0..columns).map(|column| width(column).unwrap_or(0)).collect();
    let mut text = String::new();
    for row in rows {
        let cells = row.iter().zip(&widths).map(|(cell, width)| format!("{cell:<width$}"));
        text.push_str(cells.collect::<Vec<_>>().join("  ").trim_end());
        text.push('\n');
    }
    text
}

/// The text with its tables no wider than `width`: the columns that do not fit are on a second line of each
/// row. A table is a paragraph that begins with names of columns in capital letters.
pub(super) fn folded(text: &str, width: usize) -> String {
    text.split("\n\n").map(|part| fold(part, width)).collect::<Vec<_>>().join("\n\n")
}

fn fold(paragraph: &str, width: usize) -> String {
    let lines: Vec<&str> = paragraph.split('\n').collect();
    let columns = columns(lines[0]);
    if columns.len() < 3 || lines.iter().all(|line| line.chars().count() <= width) {
        return paragraph.to_owned();
    }
    let fits =
        |column: &&usize| lines.iter().all(|line| cut(line, **column).0.chars().count() <= width);
    let Some(column) = columns.iter().skip(1).rev().find(fits) else {
        return paragraph.to_owned();
    };
    let rows = lines.iter().map(|line| match cut(line, *column) {
        (first, "") => first.to_owned(),
        (first, second) => format!("{first}\n  {second}"),
    });
    rows.collect::<Vec<_>>().join("\n")
}

/// Where the columns of a table begin, by its first line; none where that names no columns.
fn columns(header: &str) -> Vec<usize> {
    let named = header.chars().all(|c| c == ' ' || c.is_ascii_uppercase());
    let letters: Vec<char> = header.chars().collect();
    let begins = |at: &usize| letters[*at] != ' ' && (*at == 0 || letters[at - 1] == ' ');
    if named { (0..letters.len()).filter(begins).collect() } else { Vec::new() }
}

/// A line before and from a column on.
fn cut(line: &str, column: usize) -> (&str, &str) {
    let at = line.char_indices().nth(column).map_or(line.len(), |(at, _)| at);
    (line[..at].trim_end(), &line[at..])
}

#[cfg(test)]
mod tests {
    use super::{folded, table};

    #[test]
    fn what_does_not_fit_is_on_a_second_line_of_each_row() {
        let rows =
            [["RUN", "STATE", "PLAYBOOK"], ["01J", "failed (2)", "scale"], ["02J", "ok", ""]];
        let rows = rows.map(|row| row.map(str::to_owned).to_vec());
        let text = format!("{}\nsome words\n", table(&rows));
        assert_eq!(folded(&text, 25), text, "it fits");
        assert_eq!(
            folded(&text, 20),
            "RUN  STATE\n  PLAYBOOK\n01J  failed (2)\n  scale\n02J  ok\n\nsome words\n"
        );
        assert_eq!(folded("one two three\nfour", 3), "one two three\nfour", "no table");
    }
}
