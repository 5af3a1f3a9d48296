//! Generates the lab's login key and etcd certificates, using the host image's openssl and
//! ssh-keygen so that this machine needs neither.

use super::LabError;
use super::network::{label, object};
use super::process::Process;
use super::state::Host;
use std::path::Path;
use std::time::Duration;

const SCRIPT: &str = include_str!("scripts/make-keys.sh");
const MAKE: Duration = Duration::from_secs(120);

/// Writes `key`, `key.pub` and `pki/` into the lab's directory. `clients` are hosts that only ask
/// etcd.
pub(super) async fn make(
    lab: &str,
    directory: &Path,
    image: &str,
    members: &[Host],
    clients: &[Host],
) -> Result<(), LabError> {
    let user =
        format!("{}:{}", rustix::process::geteuid().as_raw(), rustix::process::getegid().as_raw());
    let volume = format!("{}:/lab", directory.display());
    let members = members.iter().map(|host| format!("{}={}", host.name, host.address));
    let clients = clients.iter().map(|host| host.name.clone());
    // Named and labelled instead of `--rm`, so that after an interruption `lab down` finds it and waits for it.
    let name = format!("{}-keys", object(lab));
    Process::docker()
        .args(["run", "--interactive", "--name", &name, "--label", &label(lab)])
        .args(["--network", "none", "--user", &user, "--volume", &volume])
        .args([image, "sh", "-s"])
        .args(members.chain(clients))
        .input(SCRIPT)
        .deadline(MAKE)
        .output()
        .await?;
    Process::docker().args(["rm", "--force", &name]).output().await.map(drop)
}

/// Generates a random password.
pub(super) fn password() -> Result<rrecover_base::redact::Secret, LabError> {
    let mut bytes = [0_u8; 16];
    getrandom::fill(&mut bytes)
        .map_err(|error| LabError::invalid(format!("cannot get random bytes: {error}")))?;
    Ok(rrecover_base::redact::Secret::new(hex::encode(bytes)))
}
