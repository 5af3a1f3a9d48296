//! Plans a restore of objects, describes it to the operator, and carries it out.

use super::apply::has_duplicates;
use super::restore::{ObjectRestore, Return, left_out, objects};
use super::volumes::{VOLUME, Volumes};
use super::{Api, Chosen, Living, Object, managers, text};
use crate::{Console, ControlPlane, Source};
use rrecover_base::error::{Failure, Kind};
use serde_json::Value;
use std::collections::BTreeMap;
use std::time::Duration;

/// What a restore would write.
pub struct RestorePlan {
    objects: Return,
    /// What the cluster has of the selection.
    now: Chosen,
    volumes: Volumes,
    /// The existing objects that can be changed only by overriding others, with the reasons.
    conflicts: BTreeMap<Object, String>,
    /// Whether only owner references, statuses or field managers are left to write.
    unfinished: bool,
}

impl ObjectRestore {
    /// Reads the objects from `source`, and compares them with the cluster. Returns `None` if they have to be `intact`, but
    /// some were being deleted.
    pub async fn read(
        &self,
        plane: &ControlPlane,
        source: &Source,
        intact: bool,
        console: &dyn Console,
    ) -> Result<Option<RestorePlan>, Failure> {
        let twin = plane.open(source, console).await?;
        let read = Return::read(&Api::Twin(&twin), self, intact, console).await;
        let closed = twin.close().await;
        let read = read?;
        closed?;
        let (Some(mut objects), living) = (read, plane.living()) else { return Ok(None) };
        let (now, volumes) = objects.compare(living, self).await?;
        let conflicts = objects.writing(&now, &volumes).conflicts(living).await?;
        let count = objects.ground.objects.len() + objects.chosen.objects.len();
        let has_managers = |(object, saved): (&Object, &Value)| {
            now.originals.get(object).is_some_and(|live| managers::restored(saved, live).is_some())
        };
        let unfinished = count == 0
            && (objects.chosen.originals.iter().any(has_managers)
                || !objects.owners_and_status(living).await?.is_empty());
        Ok(Some(RestorePlan { objects, now, volumes, conflicts, unfinished }))
    }
}

impl RestorePlan {
    fn count(&self) -> usize {
        self.objects.ground.objects.len() + self.objects.chosen.objects.len()
    }

    /// A line for each change, and for what the operator has to know.
    pub fn lines(&self) -> Vec<String> {
        let Self { objects: Return { ground, chosen, .. }, now, volumes, .. } = self;
        let mut lines = left_out(chosen);
        for object in ground.objects.keys().chain(chosen.objects.keys()) {
            let verb = if now.objects.contains_key(object) { "change" } else { "create" };
            lines.push(format!("{verb}  {}", object.label()));
        }
        lines.extend(
            volumes
                .reserved
                .iter()
                .map(|it| format!("reserve {VOLUME} {} for its claim", text(it, "/metadata/name"))),
        );
        let unused = volumes.unused.iter().filter(|_| self.question().is_some());
        lines.extend(volumes.notes.iter().chain(unused).map(|note| format!("warning: {note}")));
        lines
    }

    /// What the operator has to confirm; `None` if there is nothing to write.
    pub fn question(&self) -> Option<String> {
        match self.count() {
            0 => self.unfinished.then(|| "Restore the owner references, status and field managers of the restored objects?".to_owned()),
            count => Some(format!("Create or change {} in the live cluster?", objects(count))),
        }
    }

    /// The question about what overrides others; `None` if nothing does.
    pub fn conflicts(&self) -> Option<String> {
        let line = |(object, reason): (&Object, &String)| {
            let whole =
                "it cannot be merged, so it is replaced, with the fields that were added since";
            format!("{}: {}\n", object.label(), if has_duplicates(reason) { whole } else { reason })
        };
        let lines = self.conflicts.iter().map(line).collect::<Vec<_>>().concat();
        (!lines.is_empty())
            .then(|| format!("Other field managers own these fields now:\n{lines}Overwrite them?"))
    }

    /// The result of a check.
    pub fn summary(&self) -> String {
        format!("{} would be restored; nothing was changed", objects(self.count()))
    }

    /// Reports on a cluster to which nothing has to be written. Without `wait`, workloads are not checked.
    pub async fn verify(
        self,
        living: Living<'_>,
        wait: Option<Duration>,
        console: &dyn Console,
    ) -> Result<String, Failure> {
        let matches = self.volumes.notes.is_empty() && self.volumes.unused.is_empty();
        let done = if matches {
            "all selected objects already match the snapshot"
        } else {
            "there is nothing else to restore"
        };
        self.objects.verify(done, self.volumes.unused, living, wait, console).await
    }

    /// Writes the objects, and returns a summary for the operator. Workloads may take `wait` to be ready.
    pub async fn write(
        self,
        living: Living<'_>,
        wait: Duration,
        console: &dyn Console,
    ) -> Result<String, Failure> {
        let (count, Self { objects: mut all, now, volumes, conflicts, .. }) = (self.count(), self);
        let refused = all.writing(&now, &volumes).run(living, &conflicts, wait, console).await?;
        all.chosen.originals.retain(|object, _| !refused.contains_key(object));
        let pending = all.owners_and_status(living).await?;
        pending.orphans.iter().for_each(|line| console.talk(line));
        let mut problems = pending.write(living, &all.kinds).await?;
        problems.extend(all.restore_managers(living).await?);
        problems.extend(volumes.unused);
        let summary = format!("restored {}", objects(count - refused.len()));
        if refused.is_empty() {
            return all.verify(&summary, problems, living, Some(wait), console).await;
        }
        let failure = Failure::new(
            Kind::HostFailed,
            format!("{summary}, but the cluster rejected {}", objects(refused.len())),
        );
        let causes = refused
            .iter()
            .map(|(object, reason)| format!("{}: {reason}", object.label()))
            .chain(problems)
            .collect();
        Err(Failure { causes, ..failure }.hint(
            "the restored objects are kept; remove the cause, then run the same command again",
        ))
    }
}
