//! Provides the builders for a decision and a refusal.

use crate::decision::kube::KubeDecision;
use crate::decision::{Action, Decision, EtcdDecision, JoiningMember, Rebuilt};
use indexmap::IndexMap;
use rrecover_diagnosis::remedy::Remedy;
use rrecover_diagnosis::verdict::Diagnosis;
use rrecover_state::distribution::Distribution;
use rrecover_state::repair::HostRepair;

pub(super) type Outcome = Result<DecisionBuilder, RefusalBuilder>;

pub(super) struct DecisionBuilder {
    pub(super) action: Action,
    pub(super) etcd: EtcdDecision,
    pub(super) kube: Option<KubeDecision>,
    /// The stacked etcd members to add. Each is added when its control plane node joins Kubernetes.
    pub(super) with_planes: Vec<JoiningMember>,
    pub(super) rebuild: Vec<Rebuilt>,
    pub(super) repairs: Vec<HostRepair>,
    pub(super) warnings: Vec<String>,
    pub(super) confirm: Vec<String>,
    pub(super) afterwards: Vec<String>,
    pub(super) alternative: Option<String>,
    pub(super) abridged: IndexMap<String, String>,
}

impl DecisionBuilder {
    pub(super) fn new(action: Action) -> Self {
        let etcd = EtcdDecision::default();
        Self {
            action,
            etcd,
            kube: None,
            with_planes: Vec::new(),
            rebuild: Vec::new(),
            repairs: Vec::new(),
            warnings: Vec::new(),
            confirm: Vec::new(),
            afterwards: Vec::new(),
            alternative: None,
            abridged: IndexMap::new(),
        }
    }

    pub(super) fn warn(&mut self, text: impl Into<String>) {
        self.warnings.push(text.into());
    }

    /// Adds a warning to the full plan only. The plan's summary already shows the same fact in another line.
    pub(super) fn warn_in_plan(&mut self, text: String) {
        self.abridged.insert(text.clone(), String::new());
        self.warn(text);
    }

    pub(super) fn decision(mut self, diagnosis: Diagnosis) -> Decision {
        self.etcd.action = Some(self.action);
        self.etcd.quorum = diagnosis.quorum;
        self.etcd.promised_quorum = rrecover_state::quorum::needed(self.etcd.promised.len());
        Decision {
            diagnosis,
            action: self.action,
            distribution: Distribution::default(),
            etcd: self.etcd,
            kube: self.kube,
            rebuild: self.rebuild,
            repairs: self.repairs,
            layout: IndexMap::new(),
            warnings: self.warnings,
            confirm: self.confirm,
            losses: Vec::new(),
            may_follow: Vec::new(),
            afterwards: self.afterwards,
            alternative: self.alternative,
            abridged: self.abridged,
            has_canary: false,
        }
    }
}

pub(super) struct RefusalBuilder {
    pub(super) rule: &'static str,
    pub(super) reason: String,
    pub(super) evidence: Vec<String>,
    pub(super) way_out: Vec<Remedy>,
    /// The remediation that is listed last. `last_resort::ways_out` produces its text.
    pub(super) last_resort: Option<LastResort>,
    /// Whether the run is refused only with `--yes`. In an interactive run, the operator can confirm instead.
    pub(super) only_unattended: bool,
}

/// A remediation in which the operator declares hosts lost. The following recovery determines the data loss.
pub(super) enum LastResort {
    /// The operator confirms that these unreachable hosts are powered off.
    Fence(Box<[String]>),
    /// The operator marks these hosts as broken.
    Replace(Box<[String]>),
}

impl RefusalBuilder {
    pub(super) fn new(rule: &'static str, reason: impl Into<String>) -> Self {
        Self {
            rule,
            reason: reason.into(),
            evidence: Vec::new(),
            way_out: Vec::new(),
            last_resort: None,
            only_unattended: false,
        }
    }

    pub(super) fn seen(mut self, evidence: impl IntoIterator<Item = String>) -> Self {
        self.evidence.extend(evidence);
        self
    }

    pub(super) fn remedy(mut self, way: impl Into<Remedy>) -> Self {
        self.way_out.push(way.into());
        self
    }

    pub(super) fn ways(mut self, ways: impl IntoIterator<Item = Remedy>) -> Self {
        self.way_out.extend(ways);
        self
    }

    pub(super) fn or_else(self, last_resort: Option<LastResort>) -> Self {
        Self { last_resort, ..self }
    }
}
