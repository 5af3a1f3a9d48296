//! Defines a run: its playbooks, its session and its options.

use super::extra_vars;
use super::goals::goal;
use super::journal::RESUMES;
use super::operator::Operator;
use super::selection::Selection;
use super::session::Session;
use super::shared::SharedState;
use crate::catalog::Modules;
use rrecover_backup::Remover;
use rrecover_base::error::Failure;
use rrecover_decisions::decision::Decision;
use rrecover_playbook::plan::{self, Known, Plan, PlanInput};
use rrecover_playbook::playbook::Playbook;
use rrecover_state::groups::BROKEN_ETCD;
use serde_json::{Map, Value, json};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

/// The command-line options that control a run.
#[derive(Debug, Clone, Copy, Default)]
#[expect(clippy::struct_excessive_bools, reason = "four independent switches of the command line")]
pub struct RunOptions {
    /// Report what would change, and write nothing.
    pub check: bool,
    /// Show a diff of each change (`--diff`).
    pub diff: bool,
    /// Confirm the plan without a prompt.
    pub yes: bool,
    /// Take the lock from a run that is known to be dead.
    pub take_over: bool,
    /// The number of `-v` flags.
    pub verbosity: u8,
}

/// One run of playbooks.
pub struct Run {
    pub session: Session,
    pub(super) playbooks: Vec<Playbook>,
    /// The goal that the playbooks name with `decide: NAME`; `None` if they use no decision.
    pub(super) goal: Option<String>,
    pub(super) selection: Selection,
    pub(super) options: RunOptions,
    pub(super) operator: Arc<dyn Operator>,
    /// The directory of journals; `None` for this user's default.
    pub(super) journals: Option<PathBuf>,
    /// Whether this run continues an unfinished one.
    pub(super) resumes: bool,
    /// The shared state (`--state`) through which other machines see this run.
    pub state: Option<SharedState>,
    /// Whether tasks may be running on the hosts. If true, Ctrl-C stops the run gracefully instead of at once.
    pub(super) begun: Arc<AtomicBool>,
    /// The `-e` variables that no playbook reads.
    pub unread: Vec<String>,
    /// The lines shown above the confirmation prompt. They describe which data is restored and which is lost.
    pub(super) remarks: Vec<String>,
    /// Whether the operator has asked to undo a repair or a salvage, after which things are meant to be worse.
    pub(super) brings_fault_back: bool,
    /// Deletes the decrypted backup if the process dies. Once the run has begun, `resume` needs those files.
    pub decrypted: Option<Arc<Remover>>,
}

impl Run {
    /// Creates a run, and rejects invalid variables and options. No host is contacted.
    pub fn new(
        mut session: Session,
        playbooks: Vec<Playbook>,
        selection: Selection,
        options: RunOptions,
        operator: Arc<dyn Operator>,
    ) -> Result<Self, Failure> {
        let goal = goal(&playbooks)?;
        let unread = extra_vars::check(&session, &playbooks, &selection.playbooks)?;
        if goal.is_some() {
            session.for_its_cluster()?;
            selection.must_be_all()?;
        }
        if playbooks.iter().all(|playbook| playbook.directory.is_none()) {
            operator.built_in(options);
        } else {
            // As in Ansible, a task sees what earlier ones changed in sudoers, groups and the environment.
            session.becomes_once = false;
        }
        Ok(Self {
            playbooks,
            goal,
            unread,
            ..Self::without_playbooks(session, selection, options, operator)
        })
    }

    /// Creates a run that only has the lock and a journal. `selection` names it.
    pub fn without_playbooks(
        session: Session,
        selection: Selection,
        options: RunOptions,
        operator: Arc<dyn Operator>,
    ) -> Self {
        Self {
            session,
            playbooks: Vec::new(),
            goal: None,
            selection,
            options,
            operator,
            journals: None,
            resumes: std::env::var_os(RESUMES).is_some(),
            state: None,
            begun: Arc::default(),
            unread: Vec::new(),
            remarks: Vec::new(),
            brings_fault_back: false,
            decrypted: None,
        }
    }

    /// Compiles the playbooks into a plan, using the recovery decision if there is one.
    pub fn compile(&self, decision: Option<&Decision>) -> Result<Plan, Failure> {
        let limit = self.limit()?;
        Ok(plan::compile(&PlanInput {
            playbooks: &self.playbooks,
            catalog: &Modules,
            inventory: Arc::clone(&self.session.inventory),
            cluster: decision.map(|decision| cluster(decision, &self.session)),
            limit,
            tags: self.selection.tags.clone(),
            skip_tags: self.selection.skip_tags.clone(),
            start_at_task: self.selection.start_at_task.clone(),
            said: self.magic(),
            run_id: self.session.run_id.clone(),
            user: self.session.user(),
        })?)
    }

    /// Returns the hosts that `--limit` selects; `None` means all hosts.
    pub(super) fn limit(&self) -> Result<Option<Vec<String>>, Failure> {
        let pattern = self.selection.limit.as_deref();
        Ok(pattern.map(|pattern| self.session.inventory.select(pattern)).transpose()?)
    }

    /// Returns the inventory and variables that are known before any task runs.
    pub(super) fn known(&self, decision: Option<&Decision>) -> Result<Known, Failure> {
        Ok(Known {
            inventory: Arc::clone(&self.session.inventory),
            cluster: decision.map(|decision| cluster(decision, &self.session)),
            decides: self.goal.is_some(),
            run_id: self.session.run_id.clone(),
            said: self.magic(),
            limit: self.limit()?,
            user: self.session.user(),
            magic: plan::Magic::default(),
        })
    }
}

/// Builds the playbook variable `cluster`. It has a complete layout for every etcd and control plane host. Values that
/// the probe did not find on the host come from the inventory.
pub(super) fn cluster(decision: &Decision, session: &Session) -> Value {
    let hosts =
        session.control_plane().into_iter().chain(session.inventory.group_hosts(BROKEN_ETCD));
    let renewed = decision.kube.iter().flat_map(|kube| kube.renew.etcd.keys());
    let rebuilt = decision.rebuild.iter().map(|one| &one.host);
    let hosts = hosts.chain(renewed.chain(rebuilt).chain(decision.layout.keys()).cloned());
    let layout = |host: String| {
        let declared = session.paths(&host).unwrap_or_default();
        let mut found = decision.layout.get(&host).cloned().unwrap_or_default();
        found.kubernetes = found.kubernetes.or_else(|| session.declared_layout(&host).ok());
        (host, json!(found.or_declared(&declared)))
    };
    json!({
        "distribution": decision.distribution.name(),
        "etcd": decision.etcd,
        "kube": decision.kube.clone().unwrap_or_default(),
        "rebuild": decision.rebuild,
        "repairs": decision.repairs,
        "layout": hosts.map(layout).collect::<Map<_, _>>(),
    })
}
