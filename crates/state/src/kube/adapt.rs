//! Tells kinds of files apart by their paths, and adapts their text to a host.

use indexmap::IndexMap;
use regex::bytes::Regex;

pub fn file_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}

/// The extensions of manifests, kubeadm's first.
pub const EXTENSIONS: [&str; 4] = ["yaml", "yml", "json", "manifest"];

/// Returns a file's name without its extension, if that is one of [`EXTENSIONS`].
pub fn manifest_stem(path: &str) -> Option<&str> {
    let (stem, extension) = file_name(path).rsplit_once('.')?;
    EXTENSIONS.contains(&extension).then_some(stem)
}

/// Whether the file is named like a certificate or key.
pub fn is_pem(path: &str) -> bool {
    [".crt", ".key", ".pem", ".pub"].iter().any(|end| path.ends_with(end))
}

/// Whether the file belongs to a CA or the service accounts, and so is the same on all hosts.
pub fn is_authority(path: &str) -> bool {
    is_pem(path) && file_name(path).split(['.', '-']).any(|word| ["ca", "sa"].contains(&word))
}

/// Returns the key of a certificate, or the certificate of a key.
pub fn other_half(path: &str) -> Option<String> {
    let ends = [
        ("-key.pem", ".pem"),
        (".pem", "-key.pem"),
        ("/sa.key", "/sa.pub"),
        (".pub", ".key"),
        (".key", ".crt"),
        (".crt", ".key"),
    ];
    ends.iter().find_map(|(own, other)| Some(format!("{}{other}", path.strip_suffix(own)?)))
}

/// Removes a flag with its value from command lines and variables.
pub fn without_flag(text: &str, flag: &str) -> Result<String, String> {
    String::from_utf8(bytes_without_flag(text.as_bytes(), flag)?).map_err(|it| it.to_string())
}

/// The same in any encoding that extends ASCII.
pub fn bytes_without_flag(text: &[u8], flag: &str) -> Result<Vec<u8>, String> {
    let flag = regex::escape(flag);
    let value = r#"=[^\s"']*|[ \t]+[^\s"'$\\-][^\s"']*"#;
    let pattern = Regex::new(&format!(
        r#"(?m-u)(?:[ \t]+|(?<before>^|["'=]))--?{flag}(?:{value})?(?<after>[\s"']|$)"#
    ));
    Ok(pattern.map_err(|error| error.to_string())?.replace_all(text, b"$before$after").into_owned())
}

/// Replaces the peer's names and addresses, the keys of `replace`, with the host's own.
///
/// A line that also has the host's own value lists several hosts, and is the same on all of them. So are the API
/// server's `--etcd-*` flags.
pub fn adapted(text: &str, replace: &IndexMap<String, String>) -> String {
    let line = |line: &str| {
        let mut result = line.to_owned();
        for (theirs, ours) in replace {
            if !line.contains("--etcd-") && places(line, ours).is_empty() {
                for at in places(&result, theirs).into_iter().rev() {
                    result.replace_range(at..at + theirs.len(), ours);
                }
            }
        }
        result
    };
    text.split_inclusive('\n').map(line).collect()
}

/// Returns where `word` stands as a whole name or address, and not in a longer name or a path.
pub fn places(line: &str, word: &str) -> Vec<usize> {
    let in_name = |letter: char| letter.is_alphanumeric() || ".-_".contains(letter);
    let is_whole = |at: &usize| {
        let before = &line[..*at];
        let in_path = before.ends_with('/') && !before.ends_with("//");
        !word.is_empty()
            && !in_path
            && !before.ends_with(in_name)
            && !line[at + word.len()..].starts_with(in_name)
    };
    line.match_indices(word).map(|(at, _)| at).filter(is_whole).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_whole_names_and_addresses_of_the_peer_are_replaced() {
        let replace =
            [("k8s", "k9s"), ("10.0.0.1", "10.0.0.3")].map(|(a, b)| (a.into(), b.into())).into();
        for (theirs, ours) in [
            ("--name=k8s\n", "--name=k9s\n"),
            (
                "https://10.0.0.1:2379,https://10.0.0.11:2379",
                "https://10.0.0.3:2379,https://10.0.0.11:2379",
            ),
            ("user: system:node:k8s", "user: system:node:k9s"),
        ] {
            assert_eq!(adapted(theirs, &replace), ours);
        }
        for same in [
            "image: registry.k8s.io/etcd, name: k8s-certs, path: /etc/k8s",
            "--initial-cluster=k8s=https://10.0.0.1:2380,k9s=https://10.0.0.3:2380",
            "--etcd-servers=https://10.0.0.1:2379",
        ] {
            assert_eq!(adapted(same, &replace), same);
        }
    }
}
