//! Defines a static pod's manifest as the probe has read it.

use super::adapt::file_name;
use super::last_ran::PodSpec;
use super::last_ran::pod::{flags, items, text};
use super::last_ran::secrets::shown_value;
use indexmap::IndexMap;
use regex::regex;
use serde::{Deserialize, Serialize, Serializer};

/// A static pod manifest. Only the first container is described.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct PodManifest {
    pub path: String,
    /// The pod's name; empty if the file does not define a pod.
    pub name: String,
    /// Why the file does not define a pod.
    pub error: Option<String>,
    pub image: String,
    /// The flags by name, without dashes. Listed only for the pods of the control plane.
    #[serde(serialize_with = "without_secrets")]
    pub flags: IndexMap<String, String>,
    /// The names of the environment variables, each with its value if that is one of etcd's paths.
    pub env: IndexMap<String, Option<String>>,
    /// The host path of each mount point in the container; `None` for a volume that is not a `hostPath`.
    pub mounts: IndexMap<String, Option<String>>,
    /// The file's content.
    #[serde(skip)]
    pub text: String,
    /// The whole pod; `None` if the file does not define one.
    #[serde(skip)]
    pub spec: Option<PodSpec>,
}

fn without_secrets<S: Serializer>(
    flags: &IndexMap<String, String>,
    to: S,
) -> Result<S::Ok, S::Error> {
    to.collect_map(flags.iter().map(|(name, value)| (name, shown_value(name, value))))
}

/// Removes the value of each key `value` from YAML or JSON that does not parse, with the lines that continue it.
fn without_values(text: &str) -> String {
    let value = regex!(r#"\bvalue"?\s*: *("(?:[^"\\]|\\.)*"|.*)"#);
    let mut column = None;
    let lines = text.lines().filter_map(|line| {
        let indentation = line.find(|it: char| !it.is_whitespace())?;
        column.is_none_or(|of_key| indentation <= of_key).then(|| {
            column = value.find(line).map(|it| it.start());
            value.replace_all(line, "")
        })
    });
    Vec::from_iter(lines).join("\n")
}

impl PodManifest {
    /// Returns the image's tag, such as `v1.36.3`.
    pub fn tag(&self) -> &str {
        // A digest may follow the tag, or replace it.
        let name = file_name(&self.image);
        name.split(':').nth(1).and_then(|it| it.split('@').next()).unwrap_or(&self.image)
    }

    /// Returns the version in the image's tag, such as `1.36.3`.
    pub fn version(&self) -> Option<&str> {
        self.tag().strip_prefix('v')?.split(|it: char| it != '.' && !it.is_ascii_digit()).next()
    }

    /// Translates a path in the container to the host; `None` if the path is not on a `hostPath` volume.
    pub fn on_host(&self, path: &str) -> Option<String> {
        let below = self.mounts.iter().filter_map(|(mount, source)| {
            let rest = path.strip_prefix(mount.trim_end_matches('/'))?;
            (rest.is_empty() || rest.starts_with('/')).then_some((rest, source))
        });
        let (rest, source) = below.min_by_key(|(rest, _)| rest.len())?;
        Some(format!("{}{rest}", source.as_ref()?.trim_end_matches('/')))
    }

    /// Returns the file's name without its extension; `None` if that is not the extension of a manifest.
    pub fn stem(&self) -> Option<&str> {
        super::adapt::manifest_stem(&self.path)
    }

    /// Returns the environment and then the flags, by the names of etcd's variables.
    pub(crate) fn etcd_settings(&self) -> impl Iterator<Item = (String, &String)> {
        let variable = |flag: &str| format!("ETCD_{}", flag.to_uppercase().replace('-', "_"));
        let env = self.env.iter().filter_map(|(name, value)| Some((name.clone(), value.as_ref()?)));
        env.chain(self.flags.iter().map(move |(flag, value)| (variable(flag), value)))
    }

    /// Returns each of etcd's path settings that is on a `hostPath` volume: the variable's name, and the host's path.
    pub fn etcd_paths(&self) -> IndexMap<String, String> {
        let paths = self
            .etcd_settings()
            .filter(|(name, _)| name.ends_with("_DIR") || name.ends_with("_FILE"));
        paths.filter_map(|(name, path)| Some((name, self.on_host(path)?))).collect()
    }

    /// Returns the text in which to look for paths. It lacks the values of variables, except etcd's paths: a secret may look
    /// like a path, and would become an argument of a command.
    pub fn searchable(&self) -> String {
        let of_damaged = || without_values(&self.text);
        let text = self.spec.as_ref().map_or_else(of_damaged, PodSpec::without_variables);
        self.env.values().flatten().fold(text, |text, path| text + " " + path)
    }

    /// Returns the host's path of each file that a flag tells the process to read.
    pub fn inputs_on_host(&self) -> impl Iterator<Item = String> {
        self.inputs().filter_map(|(_, path)| self.on_host(path))
    }

    /// Returns each flag that names a file for the process to read, with the path in the container.
    pub fn inputs(&self) -> impl Iterator<Item = (&str, &str)> {
        let is_input = |flag: &str| {
            ["file", "key", "certificate", "config"].iter().any(|end| flag.ends_with(end))
                && flag != "log-file"
        };
        let flags = self.flags.iter().map(|(flag, value)| (flag.as_str(), value.as_str()));
        // `--tls-sni-cert-key` takes `CERTIFICATE,KEY:NAMES`.
        let paths = flags.flat_map(|(flag, value)| {
            value
                .split(move |it| flag == "tls-sni-cert-key" && ",:".contains(it))
                .map(move |path| (flag, path))
        });
        paths.filter(move |(flag, path)| is_input(flag) && path.starts_with('/'))
    }
}

impl PodSpec {
    /// Describes the first container. Nothing is redacted.
    pub fn summary(&self) -> PodManifest {
        let container = self.container();
        let env = items(&container["env"])
            .map(|it| (text(&it["name"]).to_owned(), it["value"].as_str().map(str::to_owned)));
        let mounts = items(&container["volumeMounts"])
            .map(|mount| (text(&mount["mountPath"]).to_owned(), self.host_path(mount)));
        PodManifest {
            name: self.name().to_owned(),
            image: self.image().to_owned(),
            flags: flags(self.command().iter().map(String::as_str)),
            env: env.collect(),
            mounts: mounts.collect(),
            ..PodManifest::default()
        }
    }

    /// Returns etcd's data directory on the host.
    pub fn data_dir(&self) -> Option<String> {
        Some(self.summary().etcd_paths().get("ETCD_DATA_DIR")?.trim_end_matches('/').to_owned())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_value_of_a_variable_is_not_searched_for_paths() {
        let block = "kind: Pod\nmetadata: {name: a}\nspec:\n  containers:\n  - image: a\n    args: [/srv/file]\n    \
                     env:\n    - name: A\n      value: |\n        /secret\n";
        let damaged = [
            "- /srv/file\n\tenv:\n- value: x9!/secret\n",
            "\t:\n- value: |\n    a\n\n    /secret\n- value:\n    /secret\n  args: [/srv/file]\n",
            r#"{"env": [{"value": "a\"/secret"}], "args": ["/srv/file""#,
        ];
        for text in damaged.into_iter().chain([block]) {
            let spec = PodSpec::parse(text);
            assert_eq!(spec.is_some(), text == block);
            let found = PodManifest { text: text.into(), spec, ..Default::default() }.searchable();
            assert!(found.contains("/srv/file") && !found.contains("/secret"), "{found}");
        }
    }
}
