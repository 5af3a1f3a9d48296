//! Breaks an inventory edit down into steps.

use crate::inventory::tree::{ALL, UNGROUPED};
use crate::inventory::{Inventory, ini};
use indexmap::{IndexMap, IndexSet};
use rrecover_base::error::{Problem, did_you_mean, near_matches};
use serde_json::Value;

/// One step of an edit.
#[derive(Debug, Clone, PartialEq)]
pub enum Step {
    /// A host comes into a group.
    Into {
        /// The group.
        group: String,
        /// Where a group is written that is not there yet: behind the first of these that is.
        behind: Vec<String>,
        /// The host.
        host: String,
        /// Its variables, each as `key=value` in INI.
        variables: IndexMap<String, String>,
    },
    /// A host leaves a group.
    OutOf {
        /// The group.
        group: String,
        /// The host.
        host: String,
        /// Whether what the host's lines there set goes to another line of it.
        moving: bool,
    },
}

/// What can be asked of [`Inventory::edit`]. Which groups mean something is for its caller to know.
pub trait ToSteps {
    /// The steps from this inventory to the one that is meant; none when everything is so already.
    fn to_steps(&self, inventory: &Inventory) -> Result<Vec<Step>, Problem>;
}

/// The steps of what can be done with every inventory.
impl Inventory {
    /// Puts a host into groups, which are there already; the variables are a new host's.
    pub fn steps_to_add(
        &self,
        host: &str,
        groups: &[String],
        variables: &[(String, String)],
    ) -> Result<Vec<Step>, Problem> {
        if !ini::hosts(host).is_ok_and(|(names, port)| names == [host] && port.is_none())
            || host.contains(|c: char| c.is_whitespace() || "#,;'\"\\={}".contains(c))
        {
            let message = format!("`{host}` is not a valid host name");
            return Err(
                Problem::new(message).hint("set ports and addresses with `--set KEY=VALUE`")
            );
        }
        for group in groups {
            self.known_group(group)?;
        }
        let mut variables = variables;
        if self.contains(host) {
            self.has_values(host, std::mem::take(&mut variables))?;
        }
        // Where `all` lists the hosts with their variables, so it stays.
        let lists_all = self.tree.groups.get(ALL).is_some_and(|all| !all.hosts.is_empty());
        let all = (lists_all && !self.contains(host)).then(|| ALL.to_owned());
        let wanted: IndexSet<&String> = all.iter().chain(groups).collect();
        let missing = wanted.into_iter().filter(|group| !self.is_in(host, group));
        let mut steps: Vec<Step> = missing.map(|group| into(group, host)).collect();
        if let Some(Step::Into { variables: own, .. }) = steps.first_mut() {
            own.extend(variables.iter().cloned());
        }
        Ok(steps)
    }

    /// Refuses a value that a known host does not have: only a new host gets variables.
    fn has_values(&self, host: &str, variables: &[(String, String)]) -> Result<(), Problem> {
        let own = self.variables(host);
        let text = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        let differs = |(name, value): &&(String, String)| {
            own.get(name).is_none_or(|own| text(&own.value) != *value)
        };
        let Some((name, _)) = variables.iter().find(differs) else { return Ok(()) };
        Err(Problem::new(format!("`{host}` is already in the inventory, but `{name}` is unset or different"))
            .hint("change the host's variables in the file, or leave out `--set` to only add the host to groups"))
    }

    /// Takes a host out of every group.
    pub fn steps_to_remove(&self, host: &str) -> Result<Vec<Step>, Problem> {
        self.known(host)?;
        // Of `all` and `ungrouped` it may stand in the files without being counted there.
        let inside =
            |name: &&String| self.is_in(host, name) || [ALL, UNGROUPED].contains(&name.as_str());
        Ok(self.tree.groups.keys().filter(inside).map(|name| out_of(name, host, false)).collect())
    }

    /// Takes a host out of these groups; its variables stay with it where it stands in others.
    pub fn steps_to_take_out(&self, host: &str, groups: &[String]) -> Result<Vec<Step>, Problem> {
        self.known(host)?;
        for group in groups {
            self.known_group(group)?;
            let through = self.named_in(host, group);
            if through.is_empty() {
                return Err(Problem::new(format!("`{host}` is not in `{group}`"))
                    .hint("`rrecover inventory --graph` shows the members of each group"));
            }
            if !through.contains(group) {
                let through = through.join("`, `");
                let message = format!("`{host}` is in `{group}` through the group `{through}`");
                return Err(Problem::new(message).hint(format!("remove the host from `{through}`")));
            }
        }
        Ok(groups.iter().map(|group| out_of(group, host, true)).collect())
    }

    /// The groups that name a host, of this one and those below it.
    pub fn named_in(&self, host: &str, group: &str) -> Vec<String> {
        let below = |name: &String| name == group || self.tree.is_below(name, group);
        let names = self.tree.groups.keys().filter(|name| below(name) && self.is_in(host, name));
        names.cloned().collect()
    }

    /// Refuses a name that no host has, and says which one may be meant.
    pub fn known(&self, host: &str) -> Result<(), Problem> {
        if self.contains(host) {
            return Ok(());
        }
        let problem = Problem::new(format!("no host named `{host}` in the inventory"));
        let near = near_matches(host, self.tree.hosts.keys().map(String::as_str));
        Err(problem.hint(
            did_you_mean(&near)
                .unwrap_or_else(|| "`rrecover inventory --graph` lists valid names".into()),
        ))
    }

    fn known_group(&self, group: &str) -> Result<(), Problem> {
        if self.tree.groups.contains_key(group) {
            return Ok(());
        }
        let known = near_matches(group, self.tree.groups.keys().map(String::as_str));
        let hint =
            did_you_mean(&known).unwrap_or_else(|| "add the group to the inventory first".into());
        Err(Problem::new(format!("there is no group `{group}`")).hint(hint))
    }

    fn is_in(&self, host: &str, group: &str) -> bool {
        self.tree.groups.get(group).is_some_and(|group| group.hosts.contains(host))
    }
}

fn into(group: &str, host: &str) -> Step {
    let (group, host) = (group.to_owned(), host.to_owned());
    Step::Into { group, behind: Vec::new(), host, variables: IndexMap::new() }
}

fn out_of(group: &str, host: &str, moving: bool) -> Step {
    Step::OutOf { group: group.to_owned(), host: host.to_owned(), moving }
}
