//! Reads Kubespray's inventory the way Kubespray does.
//!
//! Kubespray's role `dynamic_groups` creates groups at run time. The sample inventory relies on that: it has
//! `group_vars/k8s_cluster/`, and no group of that name.

use rrecover_base::error::Problems;
use rrecover_playbook::inventory::{Inventory, Sources};
use rrecover_state::groups::{CONTROL_PLANE, WORKERS};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// A pattern for the directories that Kubespray keeps next to the hosts. They hold keys, binaries and manifests.
pub const NOT_INVENTORIES: &str = "^(artifacts|credentials|patches)$";

/// Each group that Kubespray creates, with the groups whose hosts it gets.
const DYNAMIC_GROUPS: [(&str, &[&str]); 5] = [
    (CONTROL_PLANE[0], &[CONTROL_PLANE[1]]),
    (WORKERS[0], &[WORKERS[1]]),
    ("calico_rr", &["calico-rr"]),
    ("no_floating", &["no-floating"]),
    (
        "k8s_cluster",
        &[WORKERS[0], WORKERS[1], CONTROL_PLANE[0], CONTROL_PLANE[1], "calico_rr", "calico-rr"],
    ),
];

/// The name of an inventory that exists only in memory.
const DECLARATIONS: &str = "(Kubespray's groups).ini";

/// Loads the inventory with the `group_vars` of Kubespray's dynamic groups. The groups stay empty until
/// [`fill_dynamic_groups`] or a playbook's `group_by` fills them.
///
/// # Errors
/// Every mistake in the inventory.
pub fn load(sources: &Sources) -> Result<Inventory, Problems> {
    let with_variables = group_vars(&sources.inventory);
    let groups = DYNAMIC_GROUPS.iter().map(|(group, _)| *group);
    let declared = groups.filter(|group| with_variables.iter().any(|(name, _)| name == group));
    let text = declared.flat_map(|group| ["[", group, "]\n"]).collect::<String>();
    if text.is_empty() {
        return Inventory::load(sources);
    }
    let mut sources = sources.clone();
    sources.inventory.push(DECLARATIONS.to_owned());
    Inventory::load_with(&sources, [(DECLARATIONS.into(), text)].into())
}

/// Puts hosts into the groups that Kubespray creates. A group that is not declared has no variables, and is left out.
pub fn fill_dynamic_groups(inventory: &mut Inventory) {
    let declared = inventory.groups();
    for (group, included) in DYNAMIC_GROUPS {
        let Some(present) = declared.get(group) else { continue };
        let present: BTreeSet<&String> = present.iter().collect();
        let hosts = included.iter().filter_map(|name| declared.get(*name)).flatten();
        for host in hosts.filter(|host| !present.contains(host)) {
            inventory.add_to_group(host, group, &[]);
        }
    }
}

/// The files and directories in `group_vars` that are named after no group, and so are not read.
pub fn unread_group_vars(inventory: &Inventory, sources: &[String]) -> Vec<PathBuf> {
    let groups = inventory.groups();
    let unread = group_vars(sources).into_iter().filter(|(name, _)| !groups.contains_key(name));
    unread.map(|(_, path)| path).collect()
}

/// The entries of `group_vars` next to these inventories, each with the group that it is for.
fn group_vars(sources: &[String]) -> BTreeSet<(String, PathBuf)> {
    let paths = sources.iter().map(Path::new).filter(|path| path.exists());
    let directories =
        paths.filter_map(|path| if path.is_dir() { Some(path) } else { path.parent() });
    let entries = directories.flat_map(|directory| directory.join("group_vars").read_dir());
    let named = |path: PathBuf| {
        let file = path.file_name()?.to_str()?;
        let stem = [".yml", ".yaml", ".json"].iter().find_map(|end| file.strip_suffix(end));
        let name = stem.unwrap_or(file).to_owned();
        // Hidden files, backups and documents.
        (!name.contains(['.', '~'])).then_some((name, path))
    };
    entries.flatten().flatten().filter_map(|entry| named(entry.path())).collect()
}
