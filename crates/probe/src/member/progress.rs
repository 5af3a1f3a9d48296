//! Reads how far a member has come in joining.

use super::{State, log, state};
use crate::collector::{Answers, Asked, Run, all};
use crate::node::processes::Clock;
use regex::regex;
use rrecover_state::layout::{Layout, parent};

/// What a joining member shows on its host.
#[derive(Debug)]
pub struct Progress {
    pub state: State,
    /// The size of its data, as `du` prints it.
    pub size: String,
    /// Whether the kubelet has not started its pod yet.
    pub awaits_kubelet: bool,
    /// Its log of the last two minutes.
    pub log: String,
}

/// Returns the progress of the member with this layout.
pub fn progress(host: &Answers, layout: &Layout) -> Asked<Progress> {
    let etcd = &layout.installation;
    let (state, size) =
        (state(host, etcd), host.run(Run::new("du -sk --").with([data_dir(layout)])));
    let (mut awaits_kubelet, mut commands) = (false, Vec::new());
    if etcd.is_pod {
        let (placed, clock) = (host.status(&etcd.manifest), Clock::read(host));
        let last = log::of_pod(host, etcd)?;
        let written = host.status(last.unwrap_or_default())?.map(|it| it.written);
        // A log from before the manifest was put in place is that of an earlier member.
        awaits_kubelet =
            state?.pid.is_none() && placed?.is_some_and(|it| written < Some(it.changed));
        if let Some(last) = last.filter(|_| !awaits_kubelet) {
            // A container that was just restarted has not failed yet, but the one before it has.
            let (since, others) =
                (clock?.now - 120, host.statuses(&format!("{}/*.log", parent(last)))?);
            let recent =
                others.into_iter().filter(|(path, it)| *path != last && it.written > since);
            commands.extend(recent.map(|it| it.0).chain([last]).map(|it| Run::tail(50).with([it])));
        }
    } else {
        commands.push(
            Run::new("journalctl -n 50 --since=-2min --no-pager -o cat -u").with([&etcd.unit]),
        );
    }
    let logs = all(commands.into_iter().map(|it| host.run(it)))?;
    let lines = logs
        .iter()
        .flat_map(|it| it.lines)
        .map(|it| regex!("^[^ ]* std[a-z]* [A-Z] ").replace(it, ""));
    Ok(Progress {
        state: state?,
        size: size?.lines.concat(),
        awaits_kubelet,
        log: lines.collect::<Vec<_>>().join("\n"),
    })
}

/// Whether the member has applied a snapshot from the leader. That is `*.snap.db` until then; `*.snap` is its metadata.
pub fn has_applied_snapshot(host: &Answers, layout: &Layout) -> Asked<bool> {
    let [metadata, unapplied] = ["snap", "snap.db"]
        .map(|it| host.passing("-e", &format!("{}/member/snap/*.{it}", data_dir(layout))));
    Ok(!metadata?.is_empty() && unapplied?.is_empty())
}

fn data_dir(layout: &Layout) -> String {
    Some(layout.installation.setting("ETCD_DATA_DIR"))
        .filter(|it| it.starts_with('/'))
        .unwrap_or_else(|| layout.data_dir.clone())
}
