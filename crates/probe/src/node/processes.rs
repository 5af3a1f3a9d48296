//! Reads a host's clock and its processes.

use crate::collector::{Answers, Asked, Run, all};
use indexmap::IndexMap;

/// The unit of a process's start time in `/proc`, on every architecture that Kubernetes runs on.
const TICKS_PER_SECOND: i64 = 100;

/// The processes whose start is recorded. The kernel truncates a name to 15 characters.
const WATCHED: [&str; 10] = [
    "kubelet",
    "kubeadm",
    "kube-apiserver",
    "kube-controller",
    "kube-scheduler",
    "etcd",
    "nginx",
    "haproxy",
    "keepalived",
    "kube-vip",
];

/// A host's time when it was first asked.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Clock {
    /// The seconds since 1970.
    pub(crate) now: i64,
    /// The same in milliseconds. BusyBox prints no fraction, so this may be 1 s off.
    pub(crate) now_ms: Option<i64>,
    /// The seconds by which the host's time zone is ahead of UTC.
    pub(super) utc_offset: i64,
    /// The seconds since the kernel has booted.
    pub(crate) uptime: Option<i64>,
}

impl Clock {
    /// Reads the clock once for each collector.
    pub(crate) fn read(host: &Answers) -> Asked<Self> {
        let (date, uptime) =
            (host.run(Run::new("date +%s:%z:%N").untimed()), host.first_line("/proc/uptime"));
        let date = date?.lines.concat();
        let mut fields = date.split(':');
        let [now, zone] = [fields.next(), fields.next()].map(|it| it?.parse::<i64>().ok());
        let fraction = fields.next().and_then(|it| it.get(..3)?.parse().ok()).unwrap_or(0);
        let zone = zone.unwrap_or(0);
        Ok(Self {
            now: now.unwrap_or(0),
            now_ms: now.and_then(|it| it.checked_mul(1000)?.checked_add(fraction)),
            utc_offset: zone / 100 * 3600 + zone % 100 * 60,
            uptime: uptime?.and_then(|it| it.split('.').next()?.parse().ok()),
        })
    }
}

/// Returns the ID and the name of each process.
pub(crate) fn names(host: &Answers) -> Asked<Vec<(u32, &str)>> {
    let all = host.first_lines("/proc/*/comm")?.into_iter();
    Ok(all.filter_map(|(path, name)| Some((path.split('/').nth(2)?.parse().ok()?, name))).collect())
}

/// Whether a process exists. One that has started after the first batch costs another.
pub(super) fn exists(host: &Answers, pid: u32) -> Asked<bool> {
    Ok(names(host)?.iter().any(|it| it.0 == pid) || host.passes("-d", &format!("/proc/{pid}"))?)
}

/// Returns the seconds from the kernel's boot to the start of a process, from its `stat`.
fn start_in(stat: &str) -> Option<i64> {
    // The process's name is in parentheses, and may contain anything.
    let ticks = stat.rsplit_once(") ")?.1.split(' ').nth(19)?;
    Some(ticks.parse::<i64>().ok()? / TICKS_PER_SECOND)
}

fn start(host: &Answers, pid: u32) -> Asked<Option<i64>> {
    Ok(host.first_line(&format!("/proc/{pid}/stat"))?.and_then(start_in))
}

/// Returns for how many seconds a process has run; `None` if it does not exist.
pub(crate) fn age(host: &Answers, pid: u32) -> Asked<Option<i64>> {
    let (clock, start) = (Clock::read(host), start(host, pid));
    Ok(clock?.uptime.zip(start?).map(|(uptime, start)| uptime - start))
}

/// Returns when a process started, in seconds since 1970. Every probe gets the same value.
pub(crate) fn started(host: &Answers, pid: u32) -> Asked<Option<i64>> {
    let (kernel, start) = (host.text("/proc/stat"), start(host, pid));
    let boot = kernel?
        .and_then(|it| it.lines().find_map(|it| it.strip_prefix("btime ")?.parse::<i64>().ok()));
    Ok(boot.zip(start?).map(|(boot, start)| boot + start))
}

/// Returns the arguments of a process.
pub(crate) fn command_line(host: &Answers, pid: u32) -> Asked<Vec<String>> {
    strings(host, &format!("/proc/{pid}/cmdline"))
}

/// Returns the environment of a process, which may hold secrets.
pub(crate) fn environment(host: &Answers, pid: u32) -> Asked<Vec<String>> {
    strings(host, &format!("/proc/{pid}/environ"))
}

fn strings(host: &Answers, path: &str) -> Asked<Vec<String>> {
    let bytes = host.bytes(path, 256 << 10)?.pop().map_or_default(|it| it.1);
    Ok(String::from_utf8_lossy(&bytes).split_terminator(['\0', '\n']).map(str::to_owned).collect())
}

/// Whether a process is in another network namespace than the host's. Such a component belongs to another cluster.
pub(crate) fn is_isolated(host: &Answers, pid: u32) -> Asked<bool> {
    let [own, its] =
        ["self", &pid.to_string()].map(|it| host.status(&format!("/proc/{it}/ns/net")));
    Ok(own?.zip(its?).is_some_and(|(own, its)| own.id != its.id))
}

/// The processes of Kubernetes and of the API endpoint.
pub(crate) struct Components<'a>(Vec<Component<'a>>);

struct Component<'a> {
    name: &'a str,
    /// For how many seconds it has run.
    age: i64,
    /// When it started, in seconds since 1970.
    started: i64,
}

impl<'a> Components<'a> {
    /// `other` is a distribution's own name for the API server.
    pub(crate) fn read(host: &'a Answers, other: &str) -> Asked<Self> {
        let component = |(pid, name): (u32, &'a str)| {
            let (age, started) = (age(host, pid), started(host, pid));
            let is_isolated =
                if name.starts_with("kube-") { is_isolated(host, pid) } else { Ok(false) };
            // Calico's `kube-controllers` is truncated to the same name as the controller manager.
            let is_calico = name == "kube-controller"
                && host.contains(&["-aF", "kube-controllers"], &format!("/proc/{pid}/cmdline"))?;
            let is_foreign = is_isolated? || is_calico;
            let times = age?.zip(started?).filter(|_| !is_foreign);
            Ok(times.map(|(age, started)| Component { name, age, started }))
        };
        let watched =
            names(host)?.into_iter().filter(|it| WATCHED.contains(&it.1) || it.1 == other);
        Ok(Self(all(watched.map(component))?.into_iter().flatten().collect()))
    }

    /// Whether the process of a static pod has run for so many seconds.
    pub(super) fn has_run(&self, pod: &str, seconds: i64) -> bool {
        self.0.iter().any(|it| it.name == pod.trim_end_matches("-manager") && it.age >= seconds)
    }

    /// Whether the process of a static pod exists.
    pub(super) fn runs(&self, pod: &str) -> bool {
        self.has_run(pod, i64::MIN)
    }

    /// Whether it has run for so long that its log is not needed.
    pub(super) fn is_settled(&self, pod: &str) -> bool {
        self.has_run(pod, 120)
    }

    /// Whether it has passed its startup probe. With kubeadm's settings, that may fail for five minutes.
    pub(super) fn is_steady(&self, pod: &str) -> bool {
        self.has_run(pod, 600)
    }

    /// Returns when the oldest process of each name started, in seconds since 1970.
    pub(super) fn starts(&self) -> IndexMap<String, i64> {
        let mut starts: IndexMap<String, i64> = IndexMap::new();
        for Component { name, started, .. } in &self.0 {
            let first = starts.entry((*name).to_owned()).or_insert(*started);
            *first = *started.min(first);
        }
        starts
    }
}
