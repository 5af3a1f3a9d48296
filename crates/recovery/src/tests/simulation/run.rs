//! Runs one command on the model, using the real round loop with the model as its environment.

use super::etcd::{Host, Power, Writes};
use super::probe::{self, named};
use super::world::{Fault, World};
use crate::RunOptions;
use crate::rounds::{Acted, Environment, Rounds, succeed_unfinished};
use futures_util::FutureExt as _;
use rrecover_base::error::Failure;
use rrecover_base::etcd_data::SnapshotFile;
use rrecover_decisions::decision::{Action, Decision, Refusal, Verification};
use rrecover_state::status::{ClusterStatus, Holes, RunMark, RunState};
use rrecover_state::wanted::{Consent, WantedCluster};

/// What disturbs a run before one of its steps; probes count as steps.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum During {
    /// Ctrl-C.
    Interrupt(u8),
    /// A fault, and a write right after it.
    Fault(u8, Fault),
}

/// A run on the model.
#[expect(clippy::struct_excessive_bools, reason = "each is a fact of its own")]
pub(super) struct ModelRun<'w> {
    pub(super) world: &'w mut World,
    pub(super) id: String,
    yes: bool,
    begun: bool,
    during: Option<During>,
    steps: u8,
    /// The writes that the last plan that was shown says may be lost.
    shown: Writes,
    /// Those of them that the operator has agreed to.
    agreed: Writes,
    /// Whether the plan gives up a cluster with all that is written to it until it stops.
    open_ended: bool,
    /// Whether a restore has lost, or may have lost, anything.
    lossy: bool,
}

/// How a run ended.
pub(super) struct Ended {
    pub(super) result: Result<u8, Failure>,
    pub(super) lossy: bool,
}

/// Runs `rrecover play recover-control-plane` with these options. Without `yes`, the operator types yes to every question.
pub(super) fn recover(
    world: &mut World,
    options: &str,
    yes: bool,
    during: Option<During>,
) -> Ended {
    world.runs += 1;
    let mut wanted = wanted(world, options);
    wanted.consent.unattended = yes;
    let status = probe::observe(world, &wanted);
    succeed_unfinished(&status, &mut wanted);
    let guards = world.protections.guard;
    let id = wanted.run_id.clone();
    let mut run = ModelRun {
        world,
        id,
        yes,
        begun: false,
        during,
        steps: 0,
        shown: 0,
        agreed: 0,
        open_ended: false,
        lossy: false,
    };
    let mut rounds =
        Rounds::new(&mut run, RunOptions { yes, ..RunOptions::default() }, wanted, status);
    rounds.guard = rounds.guard.filter(|_| guards);
    let result = rounds.run().now_or_never().unwrap();
    match result {
        Ok(0) => run.mark(RunState::Finished),
        Ok(5) => {}
        _ if run.steps > 1 => run.mark(RunState::Failed),
        _ => {}
    }
    run.world.note(|| format!("  ends: {result:?}"));
    Ended { result, lossy: run.lossy }
}

fn wanted(world: &World, options: &str) -> WantedCluster {
    let value = |name: &str| options.split(' ').rev().find_map(|word| word.strip_prefix(name));
    let snapshot = SnapshotFile {
        path: "FILE".into(),
        sha256: "00".into(),
        has_digest: true,
        revision: world.backup.revision,
        cluster_version: Some("3.6.0".into()),
        peer_urls: probe::members(&world.backup).into_iter().flat_map(|it| it.peer_urls).collect(),
        ..SnapshotFile::default()
    };
    WantedCluster {
        run_id: format!("{:026}", world.runs),
        snapshot: value("etcd_snapshot=").map(|_| snapshot),
        consent: Consent {
            fenced: value("rr_fence_confirmed=")
                .iter()
                .flat_map(|hosts| hosts.split(','))
                .map(Into::into)
                .collect(),
            restore_from: value("rr_restore_from=").map(Into::into),
            trust_declared: value("trust_declared=").is_some(),
            confirmed_repairs: Vec::from_iter(value("rr_repair=").map(Into::into)),
            ..Consent::default()
        },
        ..probe::wanted(&world.etcd)
    }
}

impl ModelRun<'_> {
    /// Lets what is due happen before a step.
    pub(super) fn next_step(&mut self) -> Result<(), Acted> {
        self.steps = self.steps.saturating_add(1);
        match self.during {
            Some(During::Interrupt(step)) if self.steps >= step => return Err(Acted::Stopped(5)),
            Some(During::Fault(step, fault)) if self.steps == step => {
                let owed = self.world.owed;
                self.world.inflict(fault);
                self.world.inflict(Fault::Write);
                if self.open_ended {
                    self.world.owed &= owed;
                }
            }
            _ => {}
        }
        Ok(())
    }

    fn mark(&mut self, state: RunState) {
        let since = jiff::Timestamp::from_second(i64::try_from(self.world.runs).unwrap())
            .unwrap()
            .to_string();
        let mark = RunMark { run: self.id.clone(), since, state, ..RunMark::default() };
        let hosts = self.world.etcd.hosts.iter_mut().filter(|host| self.begun && host.is_probed());
        hosts.for_each(|host| host.last_run = Some(mark.clone()));
    }

    /// The writes that an operator who reads this would give up. A host's writes are given up only by its name; "writes
    /// after revision" are those that no reachable host has.
    fn announced(&self, text: &str) -> Writes {
        let loss = text.split_once("which loses").map_or(text, |(_, loss)| loss);
        let hosts = loss.split("; ").filter(|part| part.contains("only the data on"));
        let of_hosts =
            hosts.flat_map(named).fold(0, |all, host| all | self.world.etcd.hosts[host].writes());
        if text.contains(Holes::LOSS) {
            !self.world.writes_on(|host| {
                host.is_probed() && host.data.as_ref().is_some_and(|it| !it.is_torn())
            }) | of_hosts
        } else if text.contains("`FILE`") {
            !self.world.backup.writes
        } else if ["writes after revision", "writes that the"]
            .iter()
            .any(|words| loss.contains(&format!(" {words}")) || loss.starts_with(words))
        {
            of_hosts | (self.world.owed & !self.world.writes_on(Host::is_probed))
        } else {
            of_hosts
        }
    }
}

impl Environment for ModelRun<'_> {
    fn has_begun(&self) -> bool {
        self.begun
    }

    /// This only selects the words and the exit code of a failure.
    fn has_acted(&self) -> bool {
        self.begun
    }

    fn notice(&self, _: &str) {}

    async fn observe(&mut self, wanted: &WantedCluster) -> Result<ClusterStatus, Failure> {
        // Ctrl-C takes effect at the next step of a plan.
        let _ = self.next_step();
        Ok(probe::observe(self.world, wanted))
    }

    async fn observe_result(
        &mut self,
        wanted: &WantedCluster,
        _: impl Fn(&ClusterStatus) -> bool,
    ) -> Result<ClusterStatus, Failure> {
        self.observe(wanted).await
    }

    async fn wait_for_api(
        &mut self,
        _: &WantedCluster,
        _: &mut ClusterStatus,
    ) -> Result<(), Failure> {
        Ok(())
    }

    fn decided(&mut self, _: &ClusterStatus, _: Result<&Decision, &Refusal>) {}

    async fn show(&mut self, _: &ClusterStatus, decision: &Decision) -> Result<(), Failure> {
        self.world.note(|| rrecover_report::decision(decision, rrecover_report::Style::Plain));
        let expected = decision.etcd.restore.iter().map(|restore| &restore.expected_loss);
        let texts = expected.chain(&decision.losses).chain(&decision.may_follow);
        self.shown = texts.fold(0, |all, text| all | self.announced(text));
        let goes_on = |loss: &String| named(loss).count() > 0 && !loss.contains("up to");
        self.open_ended = decision.etcd.restore.as_ref().is_some_and(|restore| {
            (restore.snapshot.is_some() && decision.etcd.salvage.is_none())
                || decision.losses.iter().any(goes_on)
        });
        if !self.begun {
            self.agreed = self.shown;
        }
        Ok(())
    }

    async fn agree(
        &mut self,
        _: &WantedCluster,
        _: &ClusterStatus,
        _: &Decision,
    ) -> Result<bool, Failure> {
        if !self.yes {
            self.agreed |= self.shown;
        }
        Ok(!self.yes)
    }

    async fn begin(&mut self, _: &ClusterStatus, _: &Decision) -> Result<(), Failure> {
        self.begun = true;
        Ok(())
    }

    async fn act(&mut self, decision: &Decision) -> Result<Acted, Failure> {
        self.mark(RunState::Interrupted);
        let etcd = &decision.etcd;
        if decision.action != Action::Start {
            let source = etcd.coordinator.iter().flat_map(|host| named(host)).next();
            let own = etcd.restore.as_ref().is_none_or(|restore| restore.snapshot.is_none());
            let kept =
                source.filter(|_| own).map_or(0, |host| self.world.etcd.hosts[host].writes());
            let kept = self.salvaged(etcd).map_or(kept, |data| data.writes);
            self.world.owed &= !self.agreed | kept;
        }
        if let Some(restore) = &etcd.restore {
            self.lossy |= !restore.expected_loss.is_empty() && restore.in_place.is_empty();
            self.world
                .etcd
                .hosts
                .iter_mut()
                .for_each(|host| host.given_up |= host.power != Power::On);
        }
        Ok(self.play(etcd).err().unwrap_or(Acted::Done))
    }

    fn forget_failure(&mut self) {}

    fn verified(
        &mut self,
        _: &WantedCluster,
        _: &ClusterStatus,
        _: &Decision,
        verification: Verification,
    ) {
        self.world.note(|| format!("  not verified: {:?}", verification.findings));
    }
}
