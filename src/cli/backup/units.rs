//! Writes the systemd units that take backups and record changes, and says how to enable them.

use super::init::{unwritable, whole};
use rrecover_base::error::Failure;
use rrecover_base::quote;
use std::path::Path;

/// The file beside the keys from which the services read the credentials of an object storage.
const VARIABLES: &str = "store.env";
const TIMER: &str = "[Timer]\nOnCalendar=00/6:00\nRandomizedDelaySec=10m\nPersistent=true\n\n[Install]\nWantedBy=timers.target\n";

/// Writes the units that `directory` lacks, and returns the advice. `place` is the store.
pub(super) fn write(
    directory: &Path,
    (place, cluster): (&str, &str),
    inventory: &str,
) -> Result<String, Failure> {
    let word = |path: &Path| {
        format!("{:?}", path.display().to_string().replace('%', "%%").replace('$', "$$"))
    };
    let program = word(&std::env::current_exe().unwrap_or_else(|_| "rrecover".into()));
    let (inventory, user) = (word(&whole(inventory)?), rustix::process::geteuid().as_raw());
    let here = std::env::current_dir().unwrap_or_default().display().to_string().replace('%', "%%");
    let variables = directory.join(VARIABLES).display().to_string();
    let service = |unit: &str, service: &str| {
        format!(
            "[Unit]\n{unit}\nWants=network-online.target\nAfter=network-online.target\n\n\
             [Service]\nUser={user}\nWorkingDirectory=-{here}\n# For the credentials of an object storage.\nEnvironmentFile=-{}\n{service}\n",
            variables.replace('%', "%%")
        )
    };
    let create = format!(
        "Type=oneshot\nExecStart={program} backup create -i {inventory}\n\
         ExecStart={program} backup prune -i {inventory} --keep 8 --keep-daily 14 --keep-weekly 8\nTimeoutStartSec=6h"
    );
    let follow = format!(
        "ExecStart={program} backup follow -i {inventory}\nRestart=always\nRestartSec=1\n\n[Install]\nWantedBy=multi-user.target"
    );
    let name = cluster.replace(|c: char| !c.is_ascii_alphanumeric(), "-");
    let units = [
        (
            format!("rrecover-backup-{name}.service"),
            service("Description=Back up a Kubernetes control plane", &create),
        ),
        (format!("rrecover-backup-{name}.timer"), TIMER.to_owned()),
        (
            format!("rrecover-follow-{name}.service"),
            service(
                "Description=Record the changes of a Kubernetes cluster\nStartLimitIntervalSec=0",
                &follow,
            ),
        ),
    ]
    .map(|(name, text)| (directory.join(name), text));
    for (path, text) in units.iter().filter(|(path, _)| !path.exists()) {
        std::fs::write(path, text).map_err(|error| unwritable(path, &error))?;
    }
    let [service, timer, follower] = units.map(|(path, _)| quote(&path.display().to_string()));
    let credentials =
        format!("  First put the store's credentials into {variables}, with mode 0600.\n");
    Ok(format!(
        "To back up every six hours, and keep the 8 newest, 14 daily and 8 weekly backups:\n\
         {}  sudo systemctl link {service} && sudo systemctl enable --now {timer}\n\
         To lose at most ten seconds of changes, also keep `rrecover backup follow` running:\n  sudo systemctl enable --now {follower}",
        if place.contains("://") { &credentials } else { "" },
    ))
}
