//! Reads as much as possible of a manifest that an edit has damaged.

use super::pod::masked_word;

fn indentation(line: &str) -> &str {
    &line[..line.len() - line.trim_start().len()]
}

/// Returns the flag of a line such as `    - --name=value`.
fn flag(line: &str) -> Option<&str> {
    let word = line.trim().strip_prefix("- ")?.split(" #").next()?.trim().trim_matches(['"', '\'']);
    word.starts_with("--").then_some(word)
}

/// Returns the indentation that most flags have.
fn usual_indentation(text: &str) -> &str {
    let mut counts = std::collections::BTreeMap::<&str, usize>::new();
    for line in text.lines().filter(|line| flag(line).is_some()) {
        *counts.entry(indentation(line)).or_default() += 1;
    }
    counts.into_iter().max_by_key(|(_, count)| *count).map_or("", |(usual, _)| usual)
}

/// Returns the image and the flags that are indented like the others, as `PodSpec::settings` lists them.
pub fn legible(text: &str) -> Vec<String> {
    let usual = usual_indentation(text);
    // The last line of a truncated file is incomplete.
    let lines = || text.split_inclusive('\n').filter(|line| line.ends_with('\n'));
    let flags = lines().filter(|line| indentation(line) == usual).filter_map(flag);
    let image = lines().find_map(|line| line.trim().strip_prefix("image: "));
    let image = image.map(|image| format!("image {}", image.trim_matches(['"', '\''])));
    flags.map(|flag| masked_word("", flag)).chain(image).collect()
}

/// Returns the texts that correct a wrong indentation: first those that keep every line, then those without the
/// misplaced lines. Not all of them are valid.
pub fn corrections(text: &str) -> Vec<String> {
    let (usual, lines) = (usual_indentation(text), text.split_inclusive('\n').collect::<Vec<_>>());
    let is_misplaced = |at: &usize| flag(lines[*at]).is_some() && indentation(lines[*at]) != usual;
    let mut wrong: Vec<usize> = (0..lines.len()).filter(is_misplaced).collect();
    let mut indentations = vec![usual];
    if wrong.is_empty() {
        let error = rrecover_base::yaml::parse("", text).err().and_then(|problem| problem.location);
        let Some(at) = error.map(|it| it.line.saturating_sub(1)) else { return Vec::new() };
        let neighbours = [at.saturating_sub(1), at + 1].into_iter().filter_map(|at| lines.get(at));
        (wrong, indentations) = (vec![at], neighbours.map(|line| indentation(line)).collect());
    }
    let corrected = |indentation: Option<&str>| {
        let line = |(at, line): (usize, &&str)| {
            Some(if wrong.contains(&at) {
                indentation?.to_owned() + line.trim_start()
            } else {
                (*line).to_owned()
            })
        };
        lines.iter().enumerate().filter_map(line).collect()
    };
    indentations.into_iter().map(Some).chain([None]).map(corrected).collect()
}
