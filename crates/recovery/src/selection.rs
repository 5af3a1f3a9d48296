//! Selects the playbooks, tasks and hosts of a run.

use rrecover_base::error::Problem;

/// The playbooks, tasks and hosts that the command line selects.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Selection {
    /// The playbook names or paths from the command line.
    pub playbooks: Vec<String>,
    /// The `--limit` pattern, which selects the hosts that may be changed.
    pub limit: Option<String>,
    /// Run only tasks with these tags.
    pub tags: Vec<String>,
    /// Skip tasks with these tags.
    pub skip_tags: Vec<String>,
    /// The task at which the run starts.
    pub start_at_task: Option<String>,
}

impl Selection {
    /// Rejects options that skip tasks. Recovery steps depend on each other, and verification must never be skipped.
    pub(super) fn must_be_all(&self) -> Result<(), Problem> {
        let given = [
            ("--tags", !self.tags.is_empty()),
            ("--skip-tags", !self.skip_tags.is_empty()),
            ("--start-at-task", self.start_at_task.is_some()),
        ];
        match given.iter().find(|(_, given)| *given) {
            None => Ok(()),
            Some((option, _)) => Err(Problem::new(format!(
                "`{option}` cannot be used with this playbook: its steps depend on each other"
            ))
            .hint("run the whole playbook: steps that are already done are skipped")),
        }
    }
}
