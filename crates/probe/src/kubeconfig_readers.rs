//! Finds the static pods that have started before a kubeconfig that they mount was written, such as kube-vip after a
//! renewal. Clients of the API read their kubeconfig only once.

use crate::node::processes::{Clock, started};
use crate::parts::Inspector;
use regex::regex;

/// The tolerance for comparing a start time with a file time, in seconds. Both are rounded.
const ROUNDED: i64 = 2;

/// The main process of a static pod that runs with an earlier content of a kubeconfig.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StalePod {
    pub name: String,
    /// The pod's UID, which is part of its cgroup's name.
    pub uid: String,
    /// The name of the process, as the kernel has it.
    pub process: String,
    /// The kubeconfig's path on the host.
    pub file: String,
}

impl Inspector<'_> {
    /// Returns the stale pods. A file that was written in the future, by a wrong clock, does not count: no restart would
    /// change that.
    pub fn stale_pods(&self) -> Vec<StalePod> {
        let (now, mut all) = (self.get(Clock::read(self.host).map(|it| it.now)), Vec::new());
        for [name, point, file] in self.layout.kubeconfig_mounts() {
            let written = self.get(self.host.status(&file)).map(|it| it.written);
            for (uid, pid) in self.processes_of(&name) {
                let (start, process) =
                    (self.get(started(self.host, pid)), self.text(&format!("/proc/{pid}/comm")));
                // The pod's sandbox lacks the mount.
                let mounts = self
                    .host
                    .contains(&["-F", &format!(" {point} ")], &format!("/proc/{pid}/mountinfo"));
                let is_stale =
                    start.zip(written).is_some_and(|(start, it)| start + ROUNDED < it && it <= now);
                if self.get(mounts) & self.is_main_process(pid) & is_stale {
                    let (name, file) = (name.clone(), file.clone());
                    all.push(StalePod { name, uid, process: process.trim_end().to_owned(), file });
                }
            }
        }
        all.dedup_by(|one, other| (&one.uid, &one.process) == (&other.uid, &other.process));
        all
    }

    /// Returns the UID of a static pod with each of its processes. The kubelet names a pod's log directory and its cgroup
    /// after its UID. That of a static pod has no dashes.
    fn processes_of(&self, pod: &str) -> Vec<(String, u32)> {
        let logs = self.passing("-e", &format!("{}/*_{pod}-*_*", self.layout.pod_log_dir));
        let uids = logs.into_iter().filter_map(|it| it.rsplit('_').next());
        let (groups, mut all) = (self.get(self.host.texts("/proc/*/cgroup")), Vec::new());
        for uid in uids.filter(|it| regex!("^[0-9a-f]+$").is_match(it)) {
            let own = groups
                .iter()
                .filter(|it| it.1.contains("kubepods") && it.1.contains(&format!("pod{uid}")));
            all.extend(
                own.filter_map(|it| Some((uid.to_owned(), it.0.split('/').nth(2)?.parse().ok()?))),
            );
        }
        all
    }

    /// Whether a container was started with this process. That is PID 1, unless the pod has `hostPID` or
    /// `shareProcessNamespace`: then neither PID 1 nor the process's parent is in the container's cgroup.
    fn is_main_process(&self, pid: u32) -> bool {
        let status = self.text(&format!("/proc/{pid}/status"));
        let parent = status.lines().find_map(|it| it.strip_prefix("PPid:")).unwrap_or("0").trim();
        let [own, first, parent] = [&pid.to_string(), &format!("{pid}/root/proc/1"), parent]
            .map(|it| self.text(&format!("/proc/{it}/cgroup")));
        regex!(r"(?m)^NSpid:.*[ \t]1$").is_match(&status)
            || [first, parent].iter().all(|it| !it.is_empty() && *it != own)
    }
}
