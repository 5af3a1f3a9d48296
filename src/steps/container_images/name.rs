//! Normalizes image names, because container runtimes omit different parts of them.

/// Returns the fully qualified name: registry, path, and tag or digest.
pub(super) fn whole(name: &str) -> String {
    let (path, end) = match name.split_once('@') {
        Some((path, digest)) => (path, format!("@{digest}")),
        None => match name.rsplit_once(':') {
            // A colon that is followed by a path introduces the registry's port, not a tag.
            Some((path, tag)) if !tag.contains('/') => (path, format!(":{tag}")),
            _ => (name, ":latest".to_owned()),
        },
    };
    let registry = path.split_once('/').map(|(first, _)| first);
    let registry = registry.filter(|first| first.contains(['.', ':']) || *first == "localhost");
    match (registry, path.contains('/')) {
        (Some(_), _) => format!("{path}{end}"),
        (None, true) => format!("docker.io/{path}{end}"),
        (None, false) => format!("docker.io/library/{path}{end}"),
    }
}

#[cfg(test)]
mod tests {
    use super::whole;

    #[test]
    fn every_spelling_means_one_image() {
        for (name, means) in [
            ("nginx", "docker.io/library/nginx:latest"),
            ("nginx:1.25", "docker.io/library/nginx:1.25"),
            ("calico/node:v3", "docker.io/calico/node:v3"),
            ("k8s.gcr.io/pause:3.2", "k8s.gcr.io/pause:3.2"),
            ("10.0.0.1:5000/pause", "10.0.0.1:5000/pause:latest"),
            ("localhost/a/b:c", "localhost/a/b:c"),
            ("quay.io/a@sha256:00", "quay.io/a@sha256:00"),
        ] {
            assert_eq!(whole(name), means);
        }
    }
}
