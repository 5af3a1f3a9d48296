//! Finds the static pods that have started before a kubeconfig that they mount was written, such as kube-vip after a
//! renewal. Clients of the API read their kubeconfig only once.

use crate::node::processes::{Clock, start_in, started};
use crate::parts::Inspector;
use regex::regex;
use rrecover_shell::{MAIN_PROCESS, variables};
use rrecover_state::layout::KubeLayout;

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

/// Returns shell code that defines `kubeconfig_readers`. It follows the layout's script.
pub fn script(layout: &KubeLayout) -> String {
    let mounts: Vec<String> = layout.kubeconfig_mounts().iter().map(|it| it.join("\t")).collect();
    variables(&[("kubeconfig_mounts", mounts.join("\n"))])
        + MAIN_PROCESS
        + include_str!("kubeconfig_readers.sh")
}

/// Parses the lines that `kubeconfig_readers` prints, without their `|`. A file that was written after `now`, by a wrong
/// clock, does not count: no restart would change that.
pub fn stale(lines: &[&str], now: i64) -> Vec<StalePod> {
    let number = |line: &str, word: &str| line.strip_prefix(word)?.trim().parse::<i64>().ok();
    let boot = lines.iter().find_map(|line| number(line, "btime "));
    let stale = |lines: &[&str]| {
        let [reads, written, stat] = lines else { return None };
        let [name, uid, file] =
            reads.strip_prefix("reads ")?.splitn(3, ' ').collect::<Vec<_>>()[..]
        else {
            return None;
        };
        let process = stat.split_once('(')?.1.rsplit_once(") ")?.0;
        let started = boot? + start_in(stat)?;
        let written = number(written, "written ")?;
        (started + ROUNDED < written && written <= now).then(|| StalePod {
            name: name.to_owned(),
            uid: uid.to_owned(),
            process: process.to_owned(),
            file: file.to_owned(),
        })
    };
    let mut all: Vec<StalePod> = lines.windows(3).filter_map(stale).collect();
    all.dedup_by(|one, other| (&one.uid, &one.process) == (&other.uid, &other.process));
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pod_is_stale_if_it_has_started_before_its_kubeconfig_was_written() {
        let stat = format!("stat 7 (kube) vip) S{} 5000 1 2", " 0".repeat(18));
        let with = |written: &str, now| {
            stale(&["btime 1000", "reads kube-vip 0a1b /k/admin.conf", written, &stat], now)
        };
        let [pod] = &with("written 1060", 2000)[..] else { panic!("not stale") };
        assert_eq!(
            [&*pod.name, &pod.uid, &pod.process, &pod.file],
            ["kube-vip", "0a1b", "kube) vip", "/k/admin.conf"]
        );
        assert_eq!(with("written 1051", 2000), []);
        assert_eq!(with("written 3000", 2000), [], "by a wrong clock");
        assert_eq!(with("", 2000), [], "the file is gone");
    }
}
