//! Normalizes image names, because container runtimes omit different parts of them.

/// Returns the fully qualified name: registry, path, and tag or digest. Runtimes drop a tag that a digest follows.
pub fn whole(name: &str) -> String {
    let (name, digest) = name.split_once('@').map_or((name, None), |(name, it)| (name, Some(it)));
    // A colon that is followed by a path introduces the registry's port, not a tag.
    let tagged = name.rsplit_once(':').filter(|(_, tag)| !tag.contains('/'));
    let (path, tag) = tagged.unwrap_or((name, "latest"));
    let end = digest.map_or_else(|| format!(":{tag}"), |digest| format!("@{digest}"));
    let path =
        path.strip_prefix("index.docker.io/").or(path.strip_prefix("docker.io/")).unwrap_or(path);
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
            ("quay.io/cilium/cilium:v1.16.0@sha256:00", "quay.io/cilium/cilium@sha256:00"),
            ("10.0.0.1:5000/a@sha256:00", "10.0.0.1:5000/a@sha256:00"),
            ("docker.io/haproxy:3", "docker.io/library/haproxy:3"),
            ("index.docker.io/a/b:c", "docker.io/a/b:c"),
        ] {
            assert_eq!(whole(name), means);
        }
    }
}
