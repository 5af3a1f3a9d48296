//! Maps a seed to a cluster, its fault, and what else goes wrong during the recovery.

use fastrand::Rng;
use rrecover_lab::KubernetesRelease::V1_33;
use rrecover_lab::{EtcdVersion, Flavour, Kubernetes, Spec};

/// A cluster with three members.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    /// etcd alone, under systemd.
    Etcd(EtcdVersion),
    K3s,
    /// kubeadm's defaults, on three control planes.
    Stacked,
    /// Kubespray's layout, with a control plane and a worker among three etcd hosts.
    Kubespray,
}

/// What happens to a host.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Blow {
    /// It never comes back.
    Lost,
    /// It comes back if the operator is told to bring it back.
    PoweredOff,
    /// It loses its power, and boots again.
    Rebooted,
    Reinstalled,
    EtcdStopped,
    DataDeleted,
    DatabaseDamaged,
}

/// What the operator tries before asking. HEALTHY and BROKEN stand for hosts.
const WRONG_ATTEMPTS: [&str; 8] = [
    "play grow-etcd",
    "play recover-certificates",
    "play restore-cluster-state",
    "play recover-control-plane --limit BROKEN",
    "play recover-control-plane --limit HEALTHY",
    "play recover-control-plane -e rr_fence_confirmed=HEALTHY",
    "play recover-control-plane -e rr_restore_from=BROKEN",
    "inventory mark-broken HEALTHY",
];

/// What happens when the first recovery has started so many steps.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Disturbance {
    Kill(usize),
    Reboot(usize, String),
}

/// One seeded run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Scenario {
    pub(super) kind: Kind,
    /// One or two hosts with what happens to them, in this order.
    pub(super) blows: Vec<(String, Blow)>,
    pub(super) wrong_attempt: String,
    /// The host that the operator's inventory lacks.
    pub(super) omitted: String,
    pub(super) disturbance: Disturbance,
}

impl Scenario {
    pub(super) fn of(seed: u64) -> Self {
        let mut rng = Rng::with_seed(seed);
        let version =
            rng.choice([EtcdVersion::V3_4, EtcdVersion::V3_5, EtcdVersion::V3_6]).unwrap();
        // Kubernetes takes ten times as long as etcd alone.
        let kinds = [Kind::K3s, Kind::Stacked, Kind::Kubespray];
        let kind = kinds.get(rng.usize(..7)).copied().unwrap_or(Kind::Etcd(version));
        let mut hosts = ["node1", "node2", "node3"];
        rng.shuffle(&mut hosts);
        let mut blows = Vec::new();
        for host in &hosts[..rng.usize(1..=2)] {
            let possible = kind.blows(host);
            blows.push(((*host).to_owned(), rng.choice(possible).unwrap()));
        }
        let attempt = rng.choice(WRONG_ATTEMPTS).unwrap();
        let steps = rng.usize(1..25);
        let disturbance = match rng.usize(..3) {
            0 => Disturbance::Reboot(steps, rng.choice(hosts).unwrap().to_owned()),
            _ => Disturbance::Kill(steps),
        };
        // In Kubespray's layout, node1 is the only control plane.
        let omitted = rng.choice(
            hosts
                .into_iter()
                .filter(|it| kind != Kind::Kubespray || *it != "node1")
                .collect::<Vec<_>>(),
        );
        Self {
            kind,
            blows,
            wrong_attempt: attempt.replace("BROKEN", hosts[0]).replace("HEALTHY", hosts[2]),
            omitted: omitted.unwrap().to_owned(),
            disturbance,
        }
    }
}

impl Kind {
    /// Returns what can happen to a host without a backup being needed.
    fn blows(self, host: &str) -> Vec<Blow> {
        let mut all = vec![
            Blow::PoweredOff,
            Blow::Rebooted,
            Blow::EtcdStopped,
            Blow::DataDeleted,
            Blow::DatabaseDamaged,
        ];
        if self != Self::Kubespray || host != "node1" {
            all.extend([Blow::Lost, Blow::Lost]);
            // A new host of k3s needs files of the lab.
            all.extend((self != Self::K3s).then_some(Blow::Reinstalled));
        }
        all
    }

    pub(super) fn spec(self) -> Spec {
        let kubernetes = |control_plane, workers, stacked_etcd| {
            Some(Kubernetes { control_plane, workers, stacked_etcd, haproxy: false })
        };
        let spec = match self {
            Self::Etcd(etcd_version) => return Spec { etcd_version, ..Spec::new("") },
            Self::K3s => return Spec { flavour: Flavour::K3s, ..Spec::new("") },
            Self::Stacked => Spec {
                kubernetes: kubernetes(3, 0, true),
                flavour: Flavour::Kubeadm,
                ..Spec::stacked("")
            },
            Self::Kubespray => {
                Spec { kubernetes: kubernetes(1, 1, false), etcd: 3, ..Spec::kubernetes("") }
            }
        };
        crate::versions::between(V1_33, V1_33, spec)
    }
}
