//! Seeded drills: a fault, a wrong first attempt, an inventory that lacks a host, and a kill or a reboot in mid-run. The
//! operator then types what the output advises, and the witness checks each command.

mod operator;
mod scenario;

use self::operator::{INVENTORY, OMITTED, Operator, advice};
use self::scenario::{Blow, Kind, Scenario};
use crate::cut_off::Operator as _;
use crate::rehearsal::{Ran, Rehearsal};
use crate::variation;
use crate::witnessed::Look;
use rrecover_lab::Fault;
use std::collections::BTreeSet;
use std::time::{Duration, Instant};

/// How many pieces of advice it may take.
const MOST_TURNS: usize = 12;
/// How long the operator waits for a cluster about which there is no advice to follow.
const PATIENCE: Duration = Duration::from_secs(120);
const MEMBERS: [&str; 3] = ["node1", "node2", "node3"];
const K3S_DATA: &str = "/var/lib/rancher/k3s/server/db/etcd";

slow!(drawn);

/// The seed is `RRECOVER_DRILL_SEED`, or else the one that selects the variations of all scenarios.
#[expect(clippy::print_stdout, reason = "the log names the seed that repeats the test")]
async fn drawn() {
    let given = std::env::var("RRECOVER_DRILL_SEED").ok();
    let seed = given.map_or(variation::seed() as u64, |seed| seed.parse().unwrap());
    let scenario = Scenario::of(seed);
    println!("drill {seed}: {scenario:?}");
    let cluster = Rehearsal::with("drill", scenario.kind.spec()).await;
    let is_omitted = |line: &str| line.split_whitespace().next() == Some(&scenario.omitted);
    let mut copy = std::process::Command::new("cp");
    copy.arg("-r").arg(cluster.inventory_path()).arg(cluster.state().with_file_name("inventory"));
    assert!(copy.status().unwrap().success());
    let lines = cluster.read(INVENTORY);
    let lines =
        lines.lines().map(|it| format!("{}{it}\n", if is_omitted(it) { OMITTED } else { "" }));
    cluster.write(INVENTORY, &lines.collect::<Vec<_>>().concat());
    let mut operator = Operator {
        cluster,
        scenario,
        off: BTreeSet::new(),
        disturbance: None,
        last: String::new(),
    };
    let end = Instant::now() + 2 * PATIENCE;
    while !operator.is_healthy(&operator.cluster.witness_writes()) {
        assert!(Instant::now() < end, "the lab does not work");
    }
    for (host, blow) in operator.scenario.blows.clone() {
        operator.strike(&host, blow).await;
        operator.cluster.witness_writes();
    }
    operator.types(&operator.scenario.wrong_attempt.clone()).await;
    operator.disturbance = Some(operator.scenario.disturbance.clone());
    Box::pin(operator.recover()).await;
    println!("result: drill {seed} on {:?} ends with a healthy cluster", operator.scenario.kind);
}

impl Operator {
    async fn strike(&mut self, host: &str, blow: Blow) {
        let (faults, of_k3s): (&[Fault], String) = match blow {
            Blow::Lost | Blow::PoweredOff => (&[Fault::Kill], String::new()),
            Blow::Rebooted => (&[Fault::Kill, Fault::Start], String::new()),
            Blow::Reinstalled => (&[Fault::Replace], String::new()),
            Blow::EtcdStopped => (&[Fault::StopEtcd], "exit".to_owned()),
            Blow::DataDeleted => (&[Fault::WipeData], format!("rm -r {K3S_DATA}")),
            Blow::DatabaseDamaged => {
                let database = format!("{K3S_DATA}/member/snap/db");
                (
                    &[Fault::Corrupt],
                    format!("dd if=/dev/urandom of={database} bs=4096 count=4 conv=notrunc"),
                )
            }
        };
        self.off.extend((faults == [Fault::Kill]).then(|| host.to_owned()));
        if self.scenario.kind == Kind::K3s && !of_k3s.is_empty() {
            let script =
                format!("set -e; systemctl stop k3s; {of_k3s}; systemctl start --no-block k3s");
            self.cluster.on(host, &script).await;
            return;
        }
        for fault in faults {
            self.cluster.inflict(host, *fault).await.unwrap();
        }
    }

    /// Whether everything works on the hosts that have power, as one cluster.
    fn is_healthy(&self, look: &Look) -> bool {
        let (planes, nodes): (&[&str], &[&str]) = match self.scenario.kind {
            Kind::Etcd(_) => (&[], &[]),
            Kind::K3s | Kind::Stacked => (&MEMBERS, &MEMBERS),
            Kind::Kubespray => (&["node1"], &["node1", "node2"]),
        };
        let all = |hosts: &[&str], works: &dyn Fn(&str) -> bool| {
            hosts.iter().all(|it| self.off.contains(*it) || works(it))
        };
        all(&MEMBERS, &|it| {
            look.members.get(it).is_some_and(|own| look.members.values().all(|other| other == own))
        }) && all(planes, &|it| look.api_servers.contains_key(it))
            && all(nodes, &|it| look.nodes.contains(it))
    }

    /// Follows the advice of `diagnose`, or of a refusal, until there is none to follow and the cluster is healthy.
    async fn recover(&mut self) {
        let (mut refusal, mut turns, mut end) = (None::<Ran>, 0, Instant::now() + PATIENCE);
        loop {
            let is_refusal = refusal.is_some();
            let said = match refusal.take() {
                Some(refusal) => refusal.said,
                None => self.types("diagnose").await.said,
            };
            let mut followed = None;
            for line in advice(&said) {
                followed = self.follow(&line).await;
                if followed.is_some() {
                    break;
                }
            }
            turns += usize::from(followed.is_some());
            match followed {
                Some(ran) => {
                    (refusal, end) = (ran.filter(|it| it.code == 3), Instant::now() + PATIENCE);
                }
                None if !is_refusal && self.is_healthy(&self.cluster.witness_writes()) => return,
                None => assert!(Instant::now() < end, "no advice can be followed:\n{said}"),
            }
            assert!(turns <= MOST_TURNS, "the advice leads in a circle");
        }
    }
}
