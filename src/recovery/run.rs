//! A run: playbooks, the session that they go through, and how far the operator lets them go.

use super::extra_vars;
use super::goals::goal;
use super::journal::RESUMES;
use super::operator::Operator;
use super::selection::Selection;
use super::session::Session;
use super::shared::SharedState;
use crate::cluster::decision::Decision;
use crate::cluster::groups::BROKEN_ETCD;
use crate::error::Failure;
use crate::plan::{self, Known, Plan, PlanInput};
use crate::playbook::{Modules, Playbook};
use serde_json::{Map, Value, json};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

/// How far the operator lets a run go.
#[derive(Debug, Clone, Copy, Default)]
#[expect(clippy::struct_excessive_bools, reason = "four independent switches of the command line")]
pub struct RunOptions {
    /// Look and report, write nothing.
    pub check: bool,
    /// Show line by line what changes.
    pub diff: bool,
    /// Yes to what the plan shows.
    pub yes: bool,
    /// Take the lock from a run that is known to be dead.
    pub take_over: bool,
    /// How often `-v` was given.
    pub verbosity: u8,
}

/// One run of playbooks.
pub struct Run {
    pub(crate) session: Session,
    pub(super) playbooks: Vec<Playbook>,
    /// What the playbooks rest on, `decide: NAME`; `None` when they rest on no decision.
    pub(super) goal: Option<String>,
    pub(super) selection: Selection,
    pub(super) options: RunOptions,
    pub(super) operator: Arc<dyn Operator>,
    /// Where its journal is kept; `None`: with those of all runs of this user.
    pub(super) journals: Option<PathBuf>,
    /// Whether an earlier run has not come to its end.
    pub(super) resumes: bool,
    /// Where other machines see it.
    pub(crate) state: Option<SharedState>,
    /// Whether something may run on the hosts: from then on Ctrl-C ends the run in order.
    pub(super) begun: Arc<AtomicBool>,
    /// Variables of `-e` that nothing reads.
    pub(crate) unread: Vec<String>,
    /// What an undo brings back and what it loses, shown right above the question.
    pub(super) remarks: Vec<String>,
}

impl Run {
    /// Puts a run together, and refuses what cannot be meant. Nothing is contacted.
    pub fn through(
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
        }
        let (journals, begun) = (None, Arc::default());
        Ok(Self {
            session,
            playbooks,
            goal,
            selection,
            options,
            operator,
            journals,
            resumes: std::env::var_os(RESUMES).is_some(),
            state: None,
            begun,
            unread,
            remarks: Vec::new(),
        })
    }

    /// Compiles the playbooks against what was decided.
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

    /// The hosts that `--limit` leaves; `None` is all.
    pub(super) fn limit(&self) -> Result<Option<Vec<String>>, Failure> {
        let pattern = self.selection.limit.as_deref();
        Ok(pattern.map(|pattern| self.session.inventory.select(pattern)).transpose()?)
    }

    /// What is known before anything runs.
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

/// What playbooks read as `cluster`. Every etcd host and control plane has a whole layout: what was not found there is as
/// the inventory has it.
pub(super) fn cluster(decision: &Decision, session: &Session) -> Value {
    let hosts =
        session.control_plane().into_iter().chain(session.inventory.group_hosts(BROKEN_ETCD));
    let renewed = decision.kube.iter().flat_map(|kube| kube.renew.etcd.keys());
    let rebuilt = decision.rebuild.iter().map(|one| &one.host);
    let hosts = hosts.chain(renewed.chain(rebuilt).chain(decision.layout.keys()).cloned());
    let layout = |host: String| {
        let declared = session.paths(&host).unwrap_or_default();
        let found = decision.layout.get(&host).cloned().unwrap_or_default();
        (host, json!(found.or_declared(&declared)))
    };
    json!({
        "distribution": decision.distribution().name(),
        "etcd": decision.etcd,
        "kube": decision.kube.clone().unwrap_or_default(),
        "rebuild": decision.rebuild,
        "layout": hosts.map(layout).collect::<Map<_, _>>(),
    })
}
