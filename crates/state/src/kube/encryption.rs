//! Reads an API server's encryption configuration, and compares it with the keys that stored objects need.

use super::last_ran::digest;
use super::manifest::PodManifest;
use indexmap::IndexMap;
use serde_json::Value;

/// The API server's flag that names the configuration.
pub const FLAG: &str = "encryption-provider-config";
/// The provider that does not encrypt. It counts as the key of objects that are stored in plain text.
pub const IDENTITY: &str = "identity";

/// The SHA-256 of each key's secret, by `PROVIDER:NAME`.
pub(crate) type Keys = IndexMap<String, String>;

/// Returns the path on the host of an API server's configuration.
pub fn configuration(api_server: &PodManifest) -> Option<String> {
    api_server.on_host(api_server.flags.get(FLAG)?)
}

/// Returns the resource that a key of etcd belongs to: `secrets`, or `widgets.example.com`. The keys of most built-in
/// resources lack their group.
pub fn resource_of(key: &str) -> String {
    match key.strip_prefix("/registry/").map(|it| it.split('/').collect::<Vec<_>>()).as_deref() {
        Some([group, name, ..]) if group.contains('.') => format!("{name}.{group}"),
        Some([name, ..]) => (*name).to_owned(),
        _ => String::new(),
    }
}

/// A configuration: the resources of each rule, with its keys. The default is that of an API server without one.
#[derive(Debug, Default)]
pub struct Rules(Vec<(Vec<String>, Keys)>);

impl Rules {
    /// Returns `None` if the text is no configuration.
    pub fn parse(text: &str) -> Option<Self> {
        let each = |value: &Value| value.as_array().cloned().unwrap_or_default();
        let rule = |rule: &Value| {
            let mut keys = Keys::new();
            for (kind, settings) in
                each(&rule["providers"]).iter().filter_map(Value::as_object).flatten()
            {
                keys.extend((kind == IDENTITY).then(|| (kind.clone(), String::new())));
                // A KMS has a name, but no keys.
                for key in each(&settings["keys"]).iter().chain([settings]) {
                    let secret = digest(key["secret"].as_str().unwrap_or_default());
                    // A stored value does not show where a name with a colon ends.
                    if let Some(name) = key["name"].as_str().and_then(|it| it.split(':').next()) {
                        // With AES-CBC, the first key of a name may turn another's data into garbage without an error.
                        keys.entry(format!("{kind}:{name}")).or_insert(secret);
                    }
                }
            }
            (
                each(&rule["resources"])
                    .iter()
                    .filter_map(Value::as_str)
                    .map(str::to_owned)
                    .collect(),
                keys,
            )
        };
        let root = rrecover_base::yaml::parse("", text).ok()?.first()?.value();
        Some(Self(root["resources"].as_array()?.iter().map(rule).collect()))
    }

    pub fn all_keys(&self) -> Keys {
        self.0.iter().flat_map(|(_, keys)| keys.clone()).collect()
    }

    /// Returns the keys of the most specific rules for a resource. If its group is unknown, any key may be one of them.
    fn keys_of(&self, resource: &str) -> Keys {
        let is_core = ["secrets", "configmaps"].contains(&resource);
        let group = resource.split_once('.').map(|(_, group)| group).or(is_core.then_some(""));
        let of = |covers: &dyn Fn(&str) -> bool| {
            let rules = self.0.iter().rev().filter(|(names, _)| names.iter().any(|it| covers(it)));
            Some(rules.flat_map(|(_, keys)| keys.clone()).collect::<Keys>())
                .filter(|it| !it.is_empty())
        };
        let keys = match group {
            Some(group) => of(&|it| it == resource)
                .or_else(|| of(&|it| it.strip_prefix("*.") == Some(group)))
                .or_else(|| of(&|it| it == "*.*")),
            None => of(&|it| it.split('.').next() == Some(resource)),
        };
        keys.unwrap_or_else(|| {
            let others = if group.is_none() { self.all_keys() } else { Keys::new() };
            others.into_iter().chain([(IDENTITY.to_owned(), String::new())]).collect()
        })
    }

    /// Describes what is lacking to read a `resource` that is stored with the key `name`. Names are often reused, so the
    /// key also has to have its secret from one of the `saved` configurations.
    pub fn lacks(&self, (resource, name): &(String, String), saved: &[Self]) -> Option<String> {
        let secrets: Vec<_> =
            saved.iter().filter_map(|it| it.keys_of(resource).swap_remove(name)).collect();
        match self.keys_of(resource).get(name) {
            None if name == IDENTITY => {
                Some(format!("lacks the provider `{IDENTITY}` for {resource}"))
            }
            None => Some(format!("lacks the key {name} for {resource}")),
            Some(secret) if secrets.is_empty() || secrets.contains(secret) => None,
            Some(_) => Some(format!("has another secret for the key {name} of {resource}")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_is_lacking_if_it_was_removed_or_reused_or_is_not_for_the_resource() {
        let rules = |resources: &str, name: &str, secret: &str| {
            let providers = format!("[{{aescbc: {{keys: [{{name: {name}, secret: {secret}}}]}}}}]");
            Rules::parse(&format!(
                "resources: [{{resources: [{resources}], providers: {providers}}}]"
            ))
            .unwrap()
        };
        let stored = [
            ("/registry/secrets/a/b", "aescbc:one"),
            ("/registry/example.com/widgets/a", IDENTITY),
            ("/registry/masterleases/a", IDENTITY),
        ];
        let lacks = |own: Rules| {
            let needs = stored.map(|(key, name)| (resource_of(key), name.to_owned()));
            let saved = [rules("secrets", "one", "a")];
            needs.iter().filter_map(|it| own.lacks(it, &saved)).collect::<Vec<_>>()
        };
        assert_eq!(lacks(rules("secrets", "one", "a")), [""; 0]);
        assert_eq!(
            lacks(rules("secrets", "one", "b")),
            ["has another secret for the key aescbc:one of secrets"]
        );
        assert_eq!(
            lacks(rules("'*.*'", "one", "a")),
            ["lacks the provider `identity` for widgets.example.com"]
        );
        let behind = rules("secrets", "one", "b}, {name: one, secret: a");
        assert_eq!(lacks(behind), ["has another secret for the key aescbc:one of secrets"]);
        for own in [rules("secrets", "two", "a"), rules("configmaps", "one", "a"), Rules::default()]
        {
            assert_eq!(lacks(own), ["lacks the key aescbc:one for secrets"]);
        }
    }
}
