//! Parses what the clients of container runtimes print for `look` in `images.sh`.

use super::{Images, whole};
use std::collections::{BTreeMap, BTreeSet};

/// The output of `look`: each section follows a line `== NAME`.
struct Listing<'a>(&'a str);

impl<'a> Listing<'a> {
    fn lines(&self, section: &str) -> impl Iterator<Item = &'a str> + use<'a> {
        let mut sections = self.0.split("\n== ").filter_map(|it| it.split_once('\n'));
        sections.find(|it| it.0 == section).map_or("", |it| it.1).lines()
    }

    /// Returns the words of each line.
    fn rows(&self, section: &str) -> Vec<Vec<&'a str>> {
        let rows = self.lines(section).map(|it| Vec::from_iter(it.split_whitespace()));
        rows.filter(|it| !it.is_empty() && !["REF", "CONTAINER"].contains(&it[0])).collect()
    }

    fn column(&self, section: &str, at: usize) -> Vec<&'a str> {
        self.rows(section).iter().filter_map(|it| it.get(at).copied()).collect()
    }

    /// Returns the values of the runtime's setting for its sandbox image. CRI-O shows its default as a comment.
    fn configured(&self) -> Vec<&'a str> {
        let pairs = self.lines("settings").filter_map(|it| it.split_once('='));
        let is_key = |key: &str| {
            ["sandbox", "sandbox_image", "pause_image"].contains(&key.trim_matches(['#', ' ']))
        };
        pairs.filter(|it| is_key(it.0)).map(|it| it.1.trim_matches([' ', '"', '\''])).collect()
    }
}

impl Images {
    /// Parses the output of `look`.
    pub fn read(text: &str) -> Self {
        let listing = Listing(text);
        let mut images = Self {
            client: listing.column("client", 0).concat(),
            static_pods: names(listing.lines("static").flat_map(str::split_whitespace)),
            ..Self::default()
        };
        match &*images.client {
            "ctr" => images.add_of_containerd(&listing),
            "docker" | "nerdctl" => images.add_of_docker(&listing),
            _ => images.add_of_cri(&listing),
        }
        // A container has only the first of its image's names.
        images.sandboxes.extend(names(listing.configured()));
        images.present.retain(|name| !is_id(name));
        images
    }

    fn add_of_containerd(&mut self, listing: &Listing<'_>) {
        for row in listing.rows("images") {
            let [name, _, digest, .., labels] = *row else { continue };
            let repository = name.split('@').next().unwrap_or(name);
            let tagged = repository.rsplit_once(':').filter(|it| !it.1.contains('/'));
            let reference = format!("{}@{digest}", tagged.map_or(repository, |it| it.0));
            let labels = labels.split(',').filter(|it| it.contains('=')).map(str::to_owned);
            self.references.insert(name.to_owned(), (reference, labels.collect()));
            self.present.push(name.to_owned());
        }
        let checked = listing.rows("check").into_iter();
        self.partial = names(checked.filter(|it| it.get(3) == Some(&"incomplete")).map(|it| it[0]));
        self.used = names(listing.column("containers", 1));
        self.sandboxes = names(listing.column("sandboxes", 1));
    }

    fn add_of_docker(&mut self, listing: &Listing<'_>) {
        let mut by_id: BTreeMap<&str, Vec<String>> = BTreeMap::new();
        let bare = |id: &'_ str| id.strip_prefix("sha256:").map_or(0, |_| "sha256:".len());
        for row in listing.rows("images") {
            let [id, repository, tag, ..] = *row else { continue };
            let has_tag = tag != "<none>" && !tag.starts_with("sha256:");
            let digest = row.last().filter(|it| it.starts_with("sha256:"));
            if repository != "<none>" {
                let tagged = Vec::from_iter(has_tag.then(|| format!("{repository}:{tag}")));
                by_id.entry(&id[bare(id)..]).or_default().extend(tagged.clone());
                self.add(tagged, digest.map(|it| format!("{repository}@{it}")));
            }
        }
        // A kubelet starts containers by the ID of their image, and a host that loads it by that has no name for it.
        let used = listing.column("containers", 0);
        let tags = used.iter().filter_map(|it| by_id.get(&it[bare(it)..])).flatten();
        self.used = names(tags.map(String::as_str).chain(used.clone()));
        self.sandboxes = names(listing.column("sandboxes", 0));
        if self.client == "nerdctl" {
            self.sandboxes = names(used.into_iter().filter(|it| it.contains("pause")));
        }
    }

    fn add_of_cri(&mut self, listing: &Listing<'_>) {
        for image in listing.rows("images").chunk_by(|_, next| next[0] != "ID:") {
            let values = |field| {
                let rows = image.iter().filter(move |it| it[0] == field);
                rows.filter_map(|it| Some((*it.get(1)?).to_owned()))
            };
            self.add(values("RepoTags:").collect(), values("RepoDigests:"));
        }
        self.used = names(self.present.iter().map(String::as_str));
    }

    /// Adds the names of one image. Its digests are aliases if it has a tag.
    fn add(&mut self, tags: Vec<String>, digests: impl IntoIterator<Item = String>) {
        if tags.is_empty() {
            self.present.extend(digests);
        } else {
            self.aliases.extend(digests.into_iter().map(|it| whole(&it)));
        }
        self.present.extend(tags);
    }
}

/// Returns the fully qualified names.
fn names<'a>(all: impl IntoIterator<Item = &'a str>) -> BTreeSet<String> {
    all.into_iter().filter(|name| !name.is_empty() && !is_id(name)).map(whole).collect()
}

/// Whether this is an image's ID, by which no pod can ask for it. containerd derives it again from an import.
fn is_id(name: &str) -> bool {
    let is_hex = name.len() >= 12 && name.bytes().all(|it| it.is_ascii_hexdigit());
    is_hex || name.starts_with("sha256:") || name == "-"
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_container_that_docker_has_started_by_an_id_uses_the_tags_of_that_image() {
        let images = Images::read(
            "\n== client\ndocker\n\n== images\nsha256:aaaaaaaaaaaa r.test/etcd 1 sha256:d1\n\
             sha256:bbbbbbbbbbbb r.test/web <none> sha256:d2\nsha256:cccccccccccc <none> <none> <none>\n\
             sha256:dddddddddddd pause 3 <none>\n\n== containers\naaaaaaaaaaaa\nsha256:cccccccccccc\npause:3\n\
             \n== sandboxes\npause:3\n",
        );
        assert_eq!(images.present, ["r.test/etcd:1", "r.test/web@sha256:d2", "pause:3"]);
        assert_eq!(Vec::from_iter(&images.used), ["docker.io/library/pause:3", "r.test/etcd:1"]);
        assert!(images.has("r.test/etcd@sha256:d1"));
        assert_eq!(Vec::from_iter(images.essential(false)), ["docker.io/library/pause:3"]);
    }

    #[test]
    fn the_sandbox_image_of_cri_o_may_be_its_default() {
        let images = Images::read(
            "\n== client\nskopeo\n\n== images\nID: 1\nRepoTags: r.test/pause:3\nRepoDigests: r.test/pause@sha256:d1\n\n\
             ID: 2\nRepoDigests: r.test/web@sha256:d2\n\n== settings\n# pause_image = \"r.test/pause:3\"\n\
             # pause_image_auth_file = \"\"\n",
        );
        assert_eq!(images.present, ["r.test/pause:3", "r.test/web@sha256:d2"]);
        assert_eq!(Vec::from_iter(images.essential(false)), ["r.test/pause:3"]);
    }
}
