//! Builds the desired state of the cluster from the inventory and the extra variables.

use super::session::Session;
use rrecover_backup as backup;
use rrecover_base::error::{Failure, Kind, Problem, Problems, did_you_mean, near_matches};
use rrecover_base::etcd_data::SnapshotFile;
use rrecover_decisions::assess;
use rrecover_formats::snapshot_file;
use rrecover_inventory::{distribution, wanted};
use rrecover_playbook::inventory::{Inventory, Variable};
use rrecover_state::goal::Goal;
use rrecover_state::groups::{BROKEN_CONTROL_PLANE, BROKEN_ETCD};
use rrecover_state::status::ClusterStatus;
use rrecover_state::wanted::{OpenedBackup, WantedCluster};
use serde_json::Value;
use std::path::Path;

/// The inventory groups that mark hosts as broken. Older guides pass them with `-e`, but that has no effect.
pub(super) const MARKS: [&str; 3] = [BROKEN_ETCD, BROKEN_CONTROL_PLANE[0], BROKEN_CONTROL_PLANE[1]];

/// The variable with which the operator asks for the backup of another cluster.
pub(super) const OTHER_CLUSTER: &str = "rr_other_cluster";

impl Session {
    /// Builds the desired state for a playbook's goal, and inspects the files given as `etcd_snapshot` and `backup`.
    pub fn wanted(&self, goal: &str, limit: Option<&str>) -> Result<WantedCluster, Failure> {
        let lookup = |host: &str, name: &str| {
            let value = self.lookup(host, name)?;
            match wanted::check_option(name, value.as_ref()) {
                Ok(()) => Ok(value),
                Err(problem) => self.go_on_without(problem).map(|()| None),
            }
        };
        let inventory = match goal {
            "remove-node" => &distribution::with_nodes(&self.inventory),
            _ => &self.inventory,
        };
        let hosts = wanted::hosts(inventory);
        if self.only_looks() {
            for problem in self.inventory.unread_of(hosts.iter().map(String::as_str)).0 {
                self.go_on_without(problem)?;
            }
        } else {
            self.need(&hosts)?;
        }
        let unsupported = wanted::unsupported(inventory, goal, &lookup)?;
        let marks = groups_as_variables(&self.inventory);
        let left = unsupported.into_iter().chain(marks);
        Problems(left.filter_map(|problem| self.go_on_without(problem).err()).collect()).or(())?;
        let mut wanted = wanted::wanted(inventory, &lookup, &self.run_id)?;
        wanted.consent.confirmed_repairs.extend(self.confirmed_repairs.clone());
        wanted.goal = wanted::goal(goal, &wanted, &lookup)?;
        if let Some(pattern) = limit {
            wanted.limit = Some(self.inventory.select(pattern)?);
        }
        let Some(first) = wanted.hosts.first().map(|host| host.host.clone()) else {
            return Ok(wanted);
        };
        wanted.signs_elsewhere = self.lookup(&first, "etcd_signing_dir")?.is_some()
            || self.lookup(&first, "kube_signing_dir")?.is_some();
        wanted.snapshot_origin.clone_from(&self.snapshot_origin);
        wanted.backup = self.backup_for(&wanted, &first)?;
        // A backup that only supplies the snapshot can sign certificates too.
        let restores = matches!(wanted.goal, Goal::Recover | Goal::RollBack);
        let opened =
            wanted.backup.clone().or_else(|| restores.then(|| self.backup(&first).ok())?);
        wanted.saved_keys = opened.map_or_default(|backup| backup.ca_keys);
        let given = self.lookup(&first, "etcd_snapshot")?;
        // An explicit `etcd_snapshot` replaces the backup's own snapshot, even if it is the same file.
        if let Some(backup) = wanted.backup.as_mut().filter(|_| given.is_some()) {
            backup.snapshot = None;
        }
        let saved = || wanted.backup.as_ref()?.snapshot.clone().map(Value::String);
        if let Some(Value::String(path)) = given.or_else(saved) {
            let digest = self.lookup(&first, "etcd_snapshot_sha256")?;
            match snapshot(Path::new(&path), digest.as_ref()) {
                Ok(mut file) => {
                    date(&mut file);
                    wanted.saved_binaries = backup::binaries_next_to(&file);
                    wanted.snapshot = Some(file);
                }
                Err(failure) if self.only_looks() => {
                    self.go_on_without(Problem::new(failure.message))?;
                }
                Err(failure) => return Err(failure),
            }
        }
        Ok(wanted)
    }

    /// Opens the backup if the goal reads it. Its snapshot of etcd becomes `etcd_snapshot`, but a SQLite database does not.
    fn backup_for(
        &self,
        wanted: &WantedCluster,
        host: &str,
    ) -> Result<Option<OpenedBackup>, Failure> {
        Ok(match wanted.goal {
            _ if self.kept_database.is_some() => Some(OpenedBackup {
                database: self.kept_database.clone(),
                ..OpenedBackup::default()
            }),
            Goal::Bootstrap => Some(self.backup(host)?),
            Goal::Recover | Goal::RollBack if !wanted.servers.is_empty() => {
                self.backup(host).ok().filter(|it| it.database.is_some())
            }
            _ => None,
        })
    }

    /// Opens the backup given with `-e backup`.
    fn backup(&self, host: &str) -> Result<OpenedBackup, Failure> {
        let Some(Value::String(directory)) = self.lookup(host, "backup")? else {
            return Err(Problem::new("no backup is given")
                .hint("for the newest moment, add `--at latest --identity FILE`; for a backup, `-e backup=ID --identity FILE`, or `-e backup=DIRECTORY` after `rrecover backup fetch`")
                .into());
        };
        Ok(backup::opened(Path::new(&directory))?)
    }

    /// Whether Kubespray's `skip_confirmation` is set, which is equivalent to `--yes`. An inventory has it for
    /// Kubespray's removals, so there it confirms nothing else.
    pub fn skips_confirmation(&self, wanted: &WantedCluster) -> Result<bool, Problem> {
        let applies = matches!(wanted.goal, Goal::Remove(_))
            || self.inventory.extra_vars().contains_key("skip_confirmation");
        let Some(first) = wanted.hosts.first().filter(|_| applies) else { return Ok(false) };
        let given = self.lookup(&first.host, "skip_confirmation")?;
        wanted::truth("skip_confirmation", given.as_ref())
    }
}

/// Replaces a downloaded snapshot's mtime with its backup's time. Keeps a time that was read from the snapshot's data.
fn date(file: &mut SnapshotFile) {
    let taken = backup::manifest_of(file).and_then(|manifest| manifest.taken_at.parse().ok());
    if let Some((time, taken)) = file.time.as_mut().filter(|time| !time.from_content).zip(taken) {
        time.at = jiff::Timestamp::as_second(taken);
    }
}

/// Warns about names in `rr_fence_confirmed` that look like mistyped hosts. Member names and IDs are valid there too.
pub(super) fn warn_of_unknown(wanted: &WantedCluster, status: &ClusterStatus) {
    if wanted.consent.fenced.is_empty() {
        return;
    }
    let members = assess(wanted, status).findings;
    let is_member =
        |name: &String| members.iter().any(|it| it.name == *name || it.id.as_ref() == Some(name));
    let hosts: Vec<&str> = wanted.hosts.iter().map(|host| host.host.as_str()).collect();
    let of_kubernetes = |name: &String| wanted.nodes.iter().any(|node| node.host == *name);
    let unknown = |name: &&String| {
        !hosts.contains(&name.as_str()) && !of_kubernetes(name) && !is_member(name)
    };
    for name in wanted.consent.fenced.iter().filter(unknown) {
        if let Some(hint) = did_you_mean(&near_matches(name, hosts.iter().copied())) {
            tracing::warn!(
                "warning: `rr_fence_confirmed` names `{name}`, which is not an etcd host; {hint}"
            );
        }
    }
}

/// Returns an error for each `broken_*` group that was passed with `-e`. The hint shows how to mark hosts as broken.
pub(super) fn groups_as_variables(inventory: &Inventory) -> Vec<Problem> {
    let given = MARKS.iter().filter_map(|name| Some((name, inventory.extra_vars().get(*name)?)));
    let problem = |(name, variable): (&&str, &Variable)| {
        let hosts = wanted::names(Some(&variable.value));
        let commands: Vec<String> =
            hosts.iter().map(|host| format!("`rrecover inventory mark-broken {host}`")).collect();
        let commands = match commands.as_slice() {
            [] => "`rrecover inventory mark-broken HOST`".to_owned(),
            commands => commands.join(", "),
        };
        Problem::new(format!(
            "`{name}` is a group of the inventory, not a variable: `-e {name}=…` marks no host as broken"
        ))
        .hint(format!("run {commands} first, then this command without `-e {name}=…`"))
    };
    given.map(problem).collect()
}

/// Validates the operator's snapshot locally, before any host is contacted.
fn snapshot(path: &Path, digest: Option<&Value>) -> Result<SnapshotFile, Failure> {
    let file = snapshot_file::inspect(path)
        .map_err(|error| refused(error.to_string()).hint(error.way_out()))?;
    match digest.and_then(Value::as_str) {
        Some(expected) if !expected.eq_ignore_ascii_case(&file.sha256) => Err(refused(format!(
            "the SHA-256 of `{}` is {}, but `etcd_snapshot_sha256` is {expected}",
            path.display(),
            file.sha256
        ))
        .hint("copy the file again, or correct `-e etcd_snapshot_sha256=…`")),
        _ => Ok(file),
    }
}

/// Refuses a snapshot without a checksum in an unattended run: `--yes` alone does not accept that risk.
pub(super) fn agreed(wanted: &WantedCluster) -> Result<(), Failure> {
    match &wanted.snapshot {
        Some(file)
            if !file.has_digest && wanted.consent.unattended && !wanted.consent.without_digest =>
        {
            Err(refused(format!("refused (I-14): {}", file.without_digest()))
                .hint("restore a file that `etcdctl snapshot save` wrote, if there is one")
                .hint("if this file is the only copy: `-e etcd_snapshot_without_digest=true`"))
        }
        _ => Ok(()),
    }
}

fn refused(message: String) -> Failure {
    Failure::new(Kind::Refused, message).hint("nothing was contacted and nothing was changed")
}

#[cfg(test)]
mod tests {
    use super::*;
    use rrecover_state::wanted::Consent;

    #[test]
    fn yes_alone_does_not_restore_a_copied_database() {
        let file = SnapshotFile { path: "copied.db".into(), ..SnapshotFile::default() };
        let wanted = WantedCluster {
            snapshot: Some(file),
            consent: Consent { unattended: true, ..Consent::default() },
            ..WantedCluster::default()
        };
        let failure = agreed(&wanted).unwrap_err();
        assert_eq!(failure.kind, Kind::Refused);
        assert!(failure.to_string().contains("-e etcd_snapshot_without_digest=true"), "{failure}");
        assert!(
            agreed(&WantedCluster {
                consent: Consent { without_digest: true, ..wanted.consent.clone() },
                ..wanted.clone()
            })
            .is_ok()
        );
        assert!(
            agreed(&WantedCluster {
                consent: Consent { unattended: false, ..wanted.consent.clone() },
                ..wanted
            })
            .is_ok(),
            "there is a question"
        );
    }
}
