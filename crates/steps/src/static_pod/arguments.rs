//! Edits the arguments in a static pod's manifest line by line, leaving every other byte unchanged. A manifest in another
//! spelling than kubeadm's is written again in that.

use rrecover_state::kube::last_ran::PodSpec;

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum ManifestError {
    #[error(
        "the manifest has no `- --NAME=VALUE` line, so the arguments are not in kubeadm's format"
    )]
    NoArguments,
    #[error("the manifest has `--{0}` more than once")]
    Twice(String),
}

/// Returns the manifest with these arguments set; a value of `None` removes the argument.
pub(crate) fn set(
    text: &str,
    arguments: &[(String, Option<String>)],
) -> Result<String, ManifestError> {
    let Some(pod) = PodSpec::parse(text) else { return set_lines(text, arguments) };
    let flags = pod.summary().flags;
    if arguments.iter().all(|(name, value)| flags.get(name) == value.as_ref()) {
        return Ok(text.to_owned());
    }
    let is_usual = pod.is_normalized() && text.lines().filter_map(argument).count() >= flags.len();
    set_lines(&if is_usual { text.to_owned() } else { pod.normalized().manifest() }, arguments)
}

fn set_lines(text: &str, arguments: &[(String, Option<String>)]) -> Result<String, ManifestError> {
    let mut lines: Vec<String> = text.split_inclusive('\n').map(str::to_owned).collect();
    for (name, value) in arguments {
        let places: Vec<usize> = (0..lines.len())
            .filter(|place| argument(&lines[*place]).is_some_and(|(_, found)| found == name))
            .collect();
        match (places.as_slice(), value) {
            ([], None) => {}
            // etcd exits if a setting is both a variable and a flag.
            ([], Some(value)) if variable(&lines, name).is_some() => {
                let place = variable(&lines, name).unwrap_or_default();
                let (before, _) = lines[place].split_once("value:").unwrap_or_default();
                lines[place] = format!("{before}value: {}\n", serde_json::json!(value));
            }
            ([place], None) => drop(lines.remove(*place)),
            ([place], Some(value)) => lines[*place] = line(&lines[*place], name, value),
            ([], Some(value)) => {
                let last = lines.iter().rposition(|line| argument(line).is_some());
                let last = last.ok_or(ManifestError::NoArguments)?;
                let new = line(&lines[last], name, value);
                lines.insert(last + 1, new);
            }
            _ => return Err(ManifestError::Twice(name.clone())),
        }
    }
    Ok(lines.concat())
}

/// Returns the line with the value of the variable that sets this flag of etcd, in the container's `env`.
fn variable(lines: &[String], flag: &str) -> Option<usize> {
    let name = format!("- name: ETCD_{}", flag.to_uppercase().replace('-', "_"));
    let place = lines.iter().position(|line| line.trim().replace(['"', '\''], "") == name)? + 1;
    lines.get(place)?.trim_start().starts_with("value:").then_some(place)
}

/// Returns the indentation and the argument's name from a line like `    - --name=value`.
fn argument(line: &str) -> Option<(&str, &str)> {
    let body = line.trim_start();
    let rest = body.strip_prefix("- ")?.trim_start().trim_start_matches(['"', '\'']);
    let name = rest.strip_prefix("--")?;
    let end = name.find(['=', '"', '\'', '\n', '\r', ' ']).unwrap_or(name.len());
    Some((&line[..line.len() - body.len()], &name[..end]))
}

/// Builds an argument's line with the indentation of `model`, quoted if YAML would misread it.
fn line(model: &str, name: &str, value: &str) -> String {
    let indentation = argument(model).map_or("", |(indentation, _)| indentation);
    let argument = format!("--{name}={value}");
    let plain = |c: char| c.is_ascii_alphanumeric() || "-_=./,:@+%[]".contains(c);
    let argument = if argument.chars().all(plain) && !argument.ends_with(':') {
        argument
    } else {
        format!("'{}'", argument.replace('\'', "''"))
    };
    format!("{indentation}- {argument}\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    const MANIFEST: &str = "spec:\n  containers:\n  - command:\n    - kube-apiserver\n    \
        - --etcd-servers=https://10.0.0.1:2379,https://10.0.0.2:2379\n    - \"--v=2\"\n    \
        image: x # a comment\n";

    #[test]
    fn a_setting_in_the_environment_is_changed_there() {
        let with = |value| {
            format!(
                "{MANIFEST}    env:\n    - name: ETCD_QUOTA_BACKEND_BYTES\n      value: \"{value}\"\n"
            )
        };
        let quota = [("quota-backend-bytes".to_owned(), Some("8".to_owned()))];
        assert_eq!(set(&with(4), &quota).unwrap(), with(8));
    }

    fn one(name: &str, value: Option<&str>) -> Vec<(String, Option<String>)> {
        vec![(name.to_owned(), value.map(str::to_owned))]
    }

    #[test]
    fn one_argument_changes_and_every_other_byte_stays() {
        let text = set(MANIFEST, &one("etcd-servers", Some("https://10.0.0.3:2379"))).unwrap();
        assert_eq!(
            text,
            MANIFEST
                .replace("https://10.0.0.1:2379,https://10.0.0.2:2379", "https://10.0.0.3:2379")
        );
    }

    #[test]
    fn an_argument_is_added_behind_the_last_one_and_taken_away() {
        let text = set(MANIFEST, &one("profiling", Some("false"))).unwrap();
        assert!(text.contains("    - \"--v=2\"\n    - --profiling=false\n    image"), "{text}");
        assert_eq!(set(&text, &one("profiling", None)).unwrap(), MANIFEST);
        assert_eq!(set(MANIFEST, &one("profiling", None)).unwrap(), MANIFEST);
    }

    #[test]
    fn other_spellings_are_edited_too() {
        for container in [
            r#""command": ["a"], "args": ["--v", "1", "--w=2"]"#,
            r#""command": ["a", "--v=1", "--w=2"]"#,
        ] {
            let text = format!(
                r#"{{"kind": "Pod", "metadata": {{"name": "a"}}, "spec": {{"containers": [{{"image": "a", {container}}}]}}}}"#
            );
            assert_eq!(set(&text, &one("v", Some("1"))).unwrap(), text);
            assert_eq!(
                PodSpec::parse(&set(&text, &one("v", Some("3"))).unwrap()).unwrap().command(),
                ["a", "--v=3", "--w=2"]
            );
        }
    }

    #[test]
    fn names_match_whole() {
        let text =
            set(MANIFEST, &one("etcd-servers-overrides", Some("/events#https://e:2383"))).unwrap();
        assert!(text.contains("- '--etcd-servers-overrides=/events#https://e:2383'\n"), "{text}");
        assert!(text.contains("--etcd-servers=https://10.0.0.1:2379,"), "{text}");
    }

    #[test]
    fn what_is_not_written_as_kubeadm_does_is_refused() {
        let none = "spec:\n  containers: []\n";
        assert_eq!(set(none, &one("v", Some("1"))), Err(ManifestError::NoArguments));
        let twice = format!("{MANIFEST}    - --v=3\n");
        assert_eq!(set(&twice, &one("v", Some("1"))), Err(ManifestError::Twice("v".to_owned())));
    }
}
