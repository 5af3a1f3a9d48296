//! Locates the CA on RKE 1, where one CA signs the certificates of both etcd and Kubernetes.

use crate::collector::{Answers, Asked};
use rrecover_state::distribution::Deployment;
use rrecover_state::layout::{Installation, parent};

#[expect(clippy::unnecessary_wraps, reason = "all distributions' readers have one type")]
pub(super) fn etcd(_: &Answers, etcd: &mut Installation) -> Asked<()> {
    if etcd.is(Deployment::Container) {
        etcd.ca =
            ["kube-ca.pem", "kube-ca-key.pem"].map(|it| format!("{}/{it}", parent(&etcd.ca[0])));
    }
    Ok(())
}
