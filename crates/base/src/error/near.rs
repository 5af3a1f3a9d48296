//! Suggests similar names for a name that the operator may have mistyped.

use strsim::osa_distance;

/// The candidates that look like `name`, best first, at most three.
pub fn near_matches<'a>(name: &str, candidates: impl IntoIterator<Item = &'a str>) -> Vec<String> {
    let allowed = (name.chars().count() / 3).max(1);
    let mut found: Vec<(usize, &str)> = candidates
        .into_iter()
        .filter(|candidate| *candidate != name)
        .filter_map(|candidate| {
            let distance =
                if fold(candidate) == fold(name) { 0 } else { osa_distance(name, candidate) };
            (distance <= allowed).then_some((distance, candidate))
        })
        .collect();
    found.sort_unstable();
    found.dedup();
    found.into_iter().take(3).map(|(_, candidate)| candidate.to_owned()).collect()
}

/// "did you mean `a` or `b`?", when something looks alike.
pub fn did_you_mean(near: &[String]) -> Option<String> {
    let quoted: Vec<String> = near.iter().map(|name| format!("`{name}`")).collect();
    let (last, others) = quoted.split_last()?;
    let before = if others.is_empty() { String::new() } else { others.join(", ") + " or " };
    Some(format!("did you mean {before}{last}?"))
}

/// Case and the kind of dash are what people mix up most.
fn fold(name: &str) -> String {
    name.to_lowercase().replace('-', "_")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slip_of_the_finger_finds_its_word() {
        let words = ["when", "with_items", "become", "hosts", "retries"];
        assert_eq!(near_matches("whne", words), ["when"]);
        assert_eq!(near_matches("with-items", words), ["with_items"]);
        assert_eq!(near_matches("retrys", words), ["retries"]);
        assert!(near_matches("zebra", words).is_empty());
    }
}
