//! Selects the versions of Kubernetes, containerd and etcd for kubeadm's stories.

use crate::variation::seed;
use clap::ValueEnum;
use rrecover_lab::{ContainerdRelease, KubernetesRelease, Spec};

/// The value of an environment variable, spelt as for `rrecover lab up`.
fn forced<T: ValueEnum>(variable: &str) -> Option<T> {
    let value = std::env::var(variable).ok().filter(|value| !value.is_empty())?;
    Some(T::from_str(&value, false).unwrap_or_else(|error| panic!("{variable}: {error}")))
}

/// The releases for a seed; 0 selects the newest Kubernetes. A range of one release is not varied, and 1.36 has only its
/// own containerd.
fn rotated(
    oldest: KubernetesRelease,
    newest: KubernetesRelease,
    seed: usize,
) -> (KubernetesRelease, Option<ContainerdRelease>) {
    let all = KubernetesRelease::value_variants().iter().rev().copied();
    let releases: Vec<_> = all.filter(|one| (oldest..=newest).contains(one)).collect();
    let (release, runtimes) =
        (releases[seed % releases.len()], ContainerdRelease::value_variants());
    let is_varied = oldest != newest && release != KubernetesRelease::V1_36;
    (release, is_varied.then(|| runtimes[seed / releases.len() % runtimes.len()]))
}

/// Gives `spec` the releases that the seed selects in this range, unless `RRECOVER_KUBERNETES` or `RRECOVER_CONTAINERD`
/// names one. A named Kubernetes has its default containerd.
pub(crate) fn between(oldest: KubernetesRelease, newest: KubernetesRelease, spec: Spec) -> Spec {
    let (release, containerd) = forced("RRECOVER_KUBERNETES")
        .map_or_else(|| rotated(oldest, newest, seed()), |release| (release, None));
    Spec {
        kubernetes_release: release,
        containerd: forced("RRECOVER_CONTAINERD").or(containerd),
        etcd_version: release.etcd(),
        ..spec
    }
}
