//! Warns when a host's variables override a command-line option. The precedence is the same as in Ansible.

use rrecover_ssh::Target;
use rrecover_ssh::settings::{Endpoint, Route};
use std::path::PathBuf;

/// The connection options from the command line. Excludes values from `ansible.cfg`, which are only defaults.
#[derive(Debug, Clone, Default)]
pub struct Given {
    /// The value of `--user`.
    pub user: Option<String>,
    /// The value of `--private-key`.
    pub private_key: Option<PathBuf>,
    /// Whether a jump host was given with `-J`.
    pub jump: bool,
}

impl Given {
    /// Returns a warning for each command-line option that the variables of any host in `targets` override.
    pub(super) fn overruled(&self, targets: &[Target]) -> Vec<String> {
        let others = |differs: &dyn Fn(&Endpoint) -> bool| {
            let other = |target: &&Target| match &target.route {
                Route::Ssh { endpoint, .. } => differs(endpoint),
                Route::Local => false,
            };
            let names: Vec<&str> =
                targets.iter().filter(other).map(|target| target.name.as_str()).collect();
            (!names.is_empty()).then(|| names.join(", "))
        };
        let user = self.user.as_ref().and_then(|user| {
            let hosts = others(&|endpoint| endpoint.user != *user)?;
            Some(format!(
                "`--user {user}` is ignored for {hosts}: the inventory sets another SSH user; \
                 `-e ansible_user={user}` overrides the inventory"
            ))
        });
        let key = self.private_key.as_ref().and_then(|key| {
            // `~` has already been expanded in the endpoint's key paths.
            let named = key.strip_prefix("~").unwrap_or(key);
            let hosts = others(&|endpoint| {
                !endpoint.credentials.keys.iter().any(|one| one.ends_with(named))
            })?;
            let key = key.display();
            Some(format!(
                "`--private-key {key}` is ignored for {hosts}: the inventory sets another key; \
                 `-e ansible_ssh_private_key_file={key}` overrides the inventory"
            ))
        });
        [user, key].into_iter().flatten().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rrecover_ssh::Defaults;
    use serde_json::{Value, json};

    fn target(vars: &Value, given: &Given) -> Target {
        let defaults = Defaults {
            user: given.user.clone(),
            private_key: given.private_key.clone(),
            ..Defaults::default()
        };
        Target::from_vars("node1", vars.as_object().unwrap(), &defaults).unwrap()
    }

    #[test]
    fn only_an_option_that_a_host_does_not_follow_is_told() {
        let given =
            Given { user: Some("admin".to_owned()), private_key: Some("/key".into()), jump: false };
        let follows = target(&json!({}), &given);
        assert_eq!(given.overruled(&[follows]), Vec::<String>::new());
        let own = json!({"ansible_user": "core", "ansible_ssh_private_key_file": "/other"});
        let told = given.overruled(&[target(&own, &given)]);
        assert_eq!(told.len(), 2, "{told:?}");
        assert!(told[0].starts_with("`--user admin` is ignored for node1: "), "{told:?}");
        // What each sentence says to type does what it says.
        let typed = json!({"ansible_user": "admin", "ansible_ssh_private_key_file": "/key"});
        assert_eq!(given.overruled(&[target(&typed, &given)]), Vec::<String>::new());
    }
}
