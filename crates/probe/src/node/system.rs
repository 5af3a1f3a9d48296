//! Reads the facts about a host's operating system.

use super::processes::Clock;
use crate::collector::{Answers, Asked, Log, Run, all};
use indexmap::IndexMap;
use regex::regex;
use rrecover_state::kube::facts::{Listener, SystemFacts};
use rrecover_state::kube::interface::Interface;
use rrecover_state::kube::status::FileSystem;
use std::collections::BTreeSet;

/// The most listening ports that are recorded.
const MOST_LISTENERS: usize = 100;

/// Returns the facts that need no layout. The uptime is the kernel's.
pub(crate) fn read(host: &Answers) -> Asked<SystemFacts> {
    let (clock, hostname, addresses) = (Clock::read(host), hostname(host), addresses(host));
    let (unmounted, upgrades, swaps) = (unmounted(host), upgrades(host), host.text("/proc/swaps"));
    let machine =
        ["/etc/machine-id", "/etc/ssh/ssh_host_ed25519_key.pub"].map(|it| host.first_line(it));
    let addresses = addresses?.iter().filter_map(|it| Interface::parse(it));
    let mut addresses: Vec<String> = addresses.map(|it| it.address()).collect();
    addresses.dedup();
    Ok(SystemFacts {
        hostname: hostname?.to_lowercase(),
        now: clock?.now,
        uptime: clock?.uptime,
        addresses,
        unmounted: unmounted?,
        upgrades: upgrades?,
        has_swap: swaps?.is_some_and(|it| it.lines().count() > 1),
        machine: all(machine)?.into_iter().flatten().map(str::trim).collect::<Vec<_>>().join(" "),
        ..SystemFacts::default()
    })
}

/// Returns the name that the kernel has for the host.
pub(crate) fn hostname(host: &Answers) -> Asked<&str> {
    Ok(host.first_line("/proc/sys/kernel/hostname")?.unwrap_or_default())
}

/// Returns the lines of `ip -o address`.
pub(crate) fn addresses(host: &Answers) -> Asked<&[String]> {
    Ok(host.run(Run::new("ip -o address").untimed())?.lines)
}

/// Returns the host's name and its processor's architecture, as `uname` prints them.
pub(crate) fn uname(host: &Answers) -> Asked<(&str, &str)> {
    let lines = host.run(Run::new("uname -nm").untimed())?.lines;
    Ok(lines.first().and_then(|it| it.split_once(' ')).unwrap_or_default())
}

/// Returns the mount points of `/etc/fstab` and of enabled mount units that the kernel does not list, with their files.
fn unmounted(host: &Answers) -> Asked<IndexMap<String, String>> {
    let files = [
        "/etc/fstab",
        "/etc/systemd/system/*.wants/*.mount",
        "/etc/systemd/system/*.requires/*.mount",
    ];
    let files = all(files.map(|it| host.texts(it)))?.concat();
    let mut points = IndexMap::new();
    for (file, line) in
        files.iter().flat_map(|(file, text)| text.lines().map(move |it| (*file, it)))
    {
        let point = match line.split_whitespace().collect::<Vec<_>>()[..] {
            _ if file != "/etc/fstab" => {
                regex!(r"^Where *= *([^ \t]*)").captures(line).map(|it| it.extract::<1>().1[0])
            }
            [_, _, _, options, ..] if options.contains("noauto") => None,
            [device, point, ..] => (!device.starts_with('#')).then_some(point),
            _ => None,
        };
        let point = point.map(|it| it.trim_end_matches('/')).filter(|it| it.starts_with('/'));
        points.extend(point.map(|it| (it.to_owned(), file.to_owned())));
    }
    // A mount point that is listed is not touched: it may be that of a network file system whose server is gone.
    let listed = mounted(host, points.keys().map(String::as_str).collect())?;
    points.retain(|point, _| !listed.contains(&&**point));
    let real = all(points.keys().map(|it| host.real_directory(it)))?;
    let listed = mounted(host, real.iter().flatten().copied().collect())?;
    let missing = points
        .into_iter()
        .zip(real)
        .filter(|(_, real)| real.is_none_or(|it| !listed.contains(&it)));
    Ok(missing.map(|it| it.0).collect())
}

/// Returns those of `points` that the kernel lists. A node has thousands of mounts, so no others are fetched.
fn mounted<'a>(host: &'a Answers, points: Vec<&str>) -> Asked<Vec<&'a str>> {
    if points.is_empty() {
        return Ok(Vec::new());
    }
    let words = points.into_iter().flat_map(|it| ["-e".to_owned(), format!(" {it} ")]);
    let search = Run::new("grep -oF").with(words).with(["/proc/self/mounts"]);
    Ok(host.run(search.required())?.lines.iter().map(|it| it.trim()).collect())
}

/// Returns the last three upgrades of related packages.
fn upgrades(host: &Answers) -> Asked<Vec<(i64, String)>> {
    let logs = Run::tail(2000).with(["/var/log/dpkg.log", "/var/log/dnf.rpm.log"]);
    let related = " (upgrade|Upgrade:) (kube|containerd|cri-|runc|docker|etcd)";
    let lines = host.run(logs.log(Log::matching(related)))?.lines;
    Ok(super::last(lines, 3).iter().filter_map(|it| upgrade(it)).collect())
}

/// Parses a line of the log of dpkg (`DATE TIME upgrade NAME OLD NEW`) or dnf (`DATETIME LEVEL Upgrade: PACKAGE`).
/// Only the date is used, because dpkg logs no time zone.
fn upgrade(line: &str) -> Option<(i64, String)> {
    let day: jiff::Timestamp = format!("{}T00:00:00Z", line.get(..10)?).parse().ok()?;
    let words: Vec<&str> = line.split_whitespace().skip(3).collect();
    let package = match words[..] {
        [name, old, new] => format!("{} from {old} to {new}", name.split(':').next()?),
        _ => words.join(" "),
    };
    Some((day.as_second(), package))
}

/// Returns the directories among these paths, which may have wildcards.
fn directories<'a>(host: &'a Answers, patterns: &[String]) -> Asked<Vec<&'a str>> {
    Ok(all(patterns.iter().map(|it| host.passing("-d", it)))?.concat())
}

/// Returns those of these directories that are on a read-only file system.
pub(super) fn read_only(host: &Answers, patterns: &[String]) -> Asked<Vec<String>> {
    let writable = all(patterns.iter().map(|it| host.passing("-w", it)));
    let (mut found, writable) = (directories(host, patterns)?, writable?.concat());
    found.retain(|it| !writable.contains(it));
    found.dedup();
    Ok(found.into_iter().map(str::to_owned).collect())
}

/// Returns the file systems of these directories, each once.
pub(super) fn disks(host: &Answers, patterns: &[String]) -> Asked<Vec<FileSystem>> {
    let paths = directories(host, patterns)?;
    let [space, inodes] =
        ["df -Pk", "df -Pi"].map(|it| host.run(Run::new(it).with(paths.clone()).required()));
    Ok(file_systems(space?.lines, inodes?.lines))
}

/// Parses the output of `df -Pk` and `df -Pi` for the same paths.
fn file_systems(space: &[String], inodes: &[String]) -> Vec<FileSystem> {
    let mut disks: Vec<FileSystem> = Vec::new();
    for (row, line) in space.iter().enumerate().skip(1) {
        let Some(disk) = file_system(line) else { continue };
        let mut columns = inodes.get(row).into_iter().flat_map(|it| it.split_whitespace());
        let used = columns.find_map(|it| it.strip_suffix('%')).and_then(|it| it.parse().ok());
        if disks.iter().all(|it| it.mount != disk.mount) {
            disks.push(FileSystem { inodes_used_percent: used, ..disk });
        }
    }
    disks
}

/// Parses a line of `df -Pk`. A file system's name may contain spaces, so columns are counted from the one with `%`.
pub(crate) fn file_system(line: &str) -> Option<FileSystem> {
    let columns: Vec<&str> = line.split_whitespace().collect();
    let percent = columns.iter().position(|column| column.ends_with('%'))?;
    let bytes = |before: usize| {
        Some(columns.get(percent.checked_sub(before)?)?.parse::<u64>().ok()?.saturating_mul(1024))
    };
    Some(FileSystem {
        mount: columns[percent + 1..].join(" "),
        size_bytes: bytes(3)?,
        free_bytes: bytes(1)?,
        inodes_used_percent: None,
    })
}

/// Returns the listening TCP ports: those of systemd's sockets, and then those of processes.
pub(crate) fn listeners(host: &Answers) -> Asked<Vec<Listener>> {
    let [sockets, ports] = ["systemctl list-sockets --no-legend", "ss -ltnp"]
        .map(|it| host.run(Run::new(it).required()));
    let listener = |socket: &str, unit: Option<&str>, process: &str| {
        let (address, port) = Listener::socket(socket)?;
        Some(Listener { address, port, unit: unit.map(str::to_owned), process: process.to_owned() })
    };
    let of_systemd = sockets?.lines.iter().filter_map(|line| {
        let [socket, unit] =
            regex!(r"^([^ /@]*:[0-9]+) +([^ ]*\.socket)").captures(line)?.extract().1;
        listener(socket, Some(unit), "systemd")
    });
    let port =
        regex!(r#"^[^ ]* +[0-9]* +[0-9]* +([^ ]*:[0-9]*) .*users:\(\("([^"]*)",pid=([0-9]*)"#);
    let ports: BTreeSet<[&str; 3]> =
        ports?.lines.iter().filter_map(|it| Some(port.captures(it)?.extract().1)).collect();
    let of_processes = ports.into_iter().take(MOST_LISTENERS).map(|[socket, process, pid]| {
        let groups = host.text(&format!("/proc/{pid}/cgroup"))?.unwrap_or_default();
        let mut units = groups.lines().filter_map(|it| Some(it.rsplit_once("/system.slice/")?.1));
        Ok(listener(
            socket,
            units.find(|it| !it.contains('/') && it.ends_with(".service")),
            process,
        ))
    });
    Ok(of_systemd.chain(all(of_processes)?.into_iter().flatten()).collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::collector::tests::Directory;

    #[tokio::test]
    async fn only_the_mount_points_that_the_kernel_lists_are_found() {
        let points = Directory::with(&[])
            .read(|host| Ok(mounted(host, vec!["/pro", "/proc", "/no\0ne"])?.concat()))
            .await;
        assert!(points.starts_with("/proc") && points.replace("/proc", "").is_empty(), "{points}");
    }

    #[test]
    fn each_file_system_is_listed_once_with_its_inodes() {
        let table = |root: &str, other: &str| ["Filesystem", root, root, other].map(str::to_owned);
        let disks = file_systems(
            &table(
                "/dev/vda 264129536 12000000 84000000 13% /",
                "my nas 1024 1024 0 100% /my disk",
            ),
            &table("/dev/vda 100 10 90 10% /", "my nas 0 0 0 - /my disk"),
        );
        let disks: Vec<_> =
            disks.iter().map(|it| (&*it.mount, it.free_bytes, it.inodes_used_percent)).collect();
        assert_eq!(disks, [("/", 84_000_000 * 1024, Some(10)), ("/my disk", 0, None)]);
    }
}
