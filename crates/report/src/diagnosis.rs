//! Formats the etcd part of `diagnose`: a table of hosts and checks, the findings for each host, the verdict, and
//! the next steps.

use super::style::{Style, harmless};
use super::table::table;
use rrecover_diagnosis::severity::Severity;
use rrecover_diagnosis::verdict::{Diagnosis, Finding, MemberVerdict, Verdict};
use rrecover_state::quorum::Quorum;
use rrecover_state::status::{ClusterStatus, DataContent, EtcdHost, HostStatus, Reach, Unit};
use std::collections::BTreeSet;

/// The diagnosis as text, with a newline at its end.
pub fn diagnosis(diagnosis: &Diagnosis, status: &ClusterStatus, style: Style) -> String {
    with_causes((diagnosis, status), style, |_| String::new())
}

/// Like [`diagnosis`]. `causes` gets the findings about the members, and returns the lines before the next steps.
pub(super) fn with_causes(
    (diagnosis, status): (&Diagnosis, &ClusterStatus),
    style: Style,
    causes: impl Fn(&str) -> String,
) -> String {
    if diagnosis.without_etcd {
        return format!("{}\n", diagnosis.sentence);
    }
    let (table, remarks) = members(diagnosis, status);
    let mut text = unfinished(diagnosis, style);
    text.push_str(&format!("{table}\n{remarks}\n"));
    text.push_str(&quorum(diagnosis, style));
    text.push_str(&format!("verdict: {}\n", style.bold(&harmless(&diagnosis.sentence))));
    text.push_str(&super::decision::copies(diagnosis));
    text.push_str(&causes(&remarks));
    text.push_str(&next(diagnosis));
    text
}

/// The paragraph about a run that has not finished; empty if there is none.
pub(super) fn unfinished(diagnosis: &Diagnosis, style: Style) -> String {
    let runs = diagnosis.unfinished_run.iter();
    runs.map(|run| style.bold(&harmless(&run.to_string())) + "\n\n").collect()
}

/// The table of etcd hosts and members, and the lines with the findings about each.
pub(super) fn members(diagnosis: &Diagnosis, status: &ClusterStatus) -> (String, String) {
    let mut rows = vec![header()];
    let mut shown: Vec<&Finding> = Vec::new();
    let mut remarks = String::new();
    for (host, seen) in &status.hosts {
        let of_host = |finding: &&Finding| finding.host.as_deref() == Some(host);
        let finding = diagnosis.findings.iter().find(of_host);
        shown.extend(finding);
        // A host without etcd has a line among those of Kubernetes.
        if seen.kube.is_none() || finding.is_some() {
            rows.push(row(status, host, Some(seen), finding));
        }
        remarks.push_str(&reasons(host, finding));
        if let Some(offset) = seen.clock_offset_ms.filter(|offset| offset.abs() >= WORTH_SAYING_MS)
        {
            remarks.push_str(&format!("{}: {}\n", harmless(host), clock(offset)));
        }
    }
    for finding in diagnosis.findings.iter().filter(|finding| !shown.contains(finding)) {
        let place = place(finding);
        rows.push(row(status, &place, None, Some(finding)));
        remarks.push_str(&reasons(&place, Some(finding)));
    }
    (table(&telling(only_mixed_versions(rows))), remarks)
}

/// The smallest clock offset that is reported, in milliseconds.
const WORTH_SAYING_MS: i64 = 1000;

/// What a member of no host in the inventory is known by.
fn place(finding: &Finding) -> String {
    let urls = || finding.peer_urls.join(",");
    let name = Some(finding.name.clone()).filter(|name| !name.is_empty());
    finding.host.clone().or(name).unwrap_or_else(urls)
}

fn reasons(who: &str, finding: Option<&Finding>) -> String {
    let reasons = finding.iter().flat_map(|finding| &finding.reasons);
    let lines = reasons.map(|reason| format!("{}: {}\n", harmless(who), harmless(reason)));
    lines.collect::<Vec<_>>().concat()
}

/// The numbers are in the verdict of a cluster that is healthy.
pub(super) fn quorum(diagnosis: &Diagnosis, style: Style) -> String {
    let quorum = &diagnosis.quorum;
    if quorum.voters == 0 || diagnosis.severity == Severity::Unknown {
        return "quorum: unknown\n".to_owned();
    }
    if !quorum.present && quorum.healthy >= quorum.needed {
        let Quorum { healthy, voters, needed, .. } = quorum;
        let state = style.bad("not confirmed");
        return format!(
            "quorum: {state} ({healthy} of {voters} voters have a leader, {needed} needed)\n"
        );
    }
    let present = if quorum.present { style.good("yes") } else { style.bad("no") };
    // With a full disk, the verdict is about that.
    if diagnosis.verdict == Verdict::Ok && diagnosis.severity != Severity::Critical {
        return format!("quorum: {present} ({} needed)\n", quorum.needed);
    }
    let healthy = format!("{} of {} voters healthy", quorum.healthy, quorum.voters);
    format!("quorum: {present} ({healthy}, {} needed)\n", quorum.needed)
}

/// Formats the remediations one per line, the preferred one first.
fn next(diagnosis: &Diagnosis) -> String {
    let ways: Vec<String> = diagnosis.ways.iter().map(ToString::to_string).collect();
    let ways = if ways.is_empty() { vec![diagnosis.next.clone()] } else { ways };
    let ways: Vec<String> = ways.iter().map(|way| harmless(way)).collect();
    match ways.join("\n      ") {
        none if none.is_empty() => none,
        ways => format!("next: {ways}\n"),
    }
}

fn header() -> Vec<String> {
    ["HOST", "SSH", "SERVICE", "DATA", "MEMBER", VERSION, "STATE", "MARKED"]
        .map(str::to_owned)
        .to_vec()
}

fn row(
    status: &ClusterStatus,
    host: &str,
    seen: Option<&HostStatus>,
    finding: Option<&Finding>,
) -> Vec<String> {
    let unknown = || "-".to_owned();
    let etcd = seen.and_then(|seen| seen.etcd.as_ref());
    let slow = seen.is_some_and(|seen| !seen.unanswered.is_empty());
    vec![
        harmless(host),
        seen.map_or_else(unknown, |seen| reach(seen).to_owned()),
        // A service that was not seen in time is not an absent one.
        etcd.filter(|etcd| !slow || etcd.unit != Unit::Absent)
            .map_or_else(unknown, |etcd| service(etcd.unit, etcd.enabled)),
        etcd.map_or_else(unknown, data),
        finding.map_or_else(unknown, |finding| match finding.name.as_str() {
            "" => unknown(),
            name => harmless(name),
        }),
        etcd.and_then(version).map_or_else(unknown, harmless),
        finding.map_or_else(unknown, |finding| match finding.verdict {
            MemberVerdict::ServingWithoutSsh if slow => member(MemberVerdict::Healthy).to_owned(),
            MemberVerdict::Denied if slow => member(MemberVerdict::Unknown).to_owned(),
            MemberVerdict::CertExpired if seen.is_some_and(|it| status.is_early_or_off(it)) => {
                "certificate not valid".to_owned()
            }
            MemberVerdict::StorageLost
                if etcd
                    .and_then(|it| it.stored.salvage.as_ref())
                    .is_some_and(|it| it.found.is_some() || it.unexamined.is_some()) =>
            {
                DAMAGED.to_owned()
            }
            verdict => member(verdict).to_owned(),
        }),
        marked(finding.is_some_and(|finding| finding.declared_broken)),
    ]
}

/// The version that a member runs, or would start with.
fn version(etcd: &EtcdHost) -> Option<&str> {
    etcd.own_view.as_ref().map(|view| view.version.as_str()).ok().or(etcd.tools.etcd.as_deref())
}

/// The heading of the column with versions.
pub(super) const VERSION: &str = "VERSION";

/// The rows without the column [`VERSION`], unless hosts differ in it.
pub(super) fn only_mixed_versions(mut rows: Vec<Vec<String>>) -> Vec<Vec<String>> {
    let column = rows.first().and_then(|header| header.iter().position(|name| name == VERSION));
    let Some(column) = column else { return rows };
    let cells = rows.iter().skip(1).map(|row| row[column].as_str());
    if cells.filter(|cell| *cell != "-").collect::<BTreeSet<_>>().len() < 2 {
        for row in &mut rows {
            row.remove(column);
        }
    }
    rows
}

/// What the inventory says of a host that it has in a group of broken ones.
pub(super) fn marked(broken: bool) -> String {
    if broken { "broken" } else { "-" }.to_owned()
}

/// Describes a unit's state, noting when it is disabled and so will not start at boot.
fn service(unit: Unit, enabled: bool) -> String {
    match unit {
        Unit::Absent => unit.word().to_owned(),
        Unit::Active | Unit::Activating if !enabled => format!("{}, disabled", unit.word()),
        _ if !enabled => "disabled".to_owned(),
        _ => unit.word().to_owned(),
    }
}

/// Drops the columns in which every host has `-` or `ok`.
pub(super) fn telling(mut rows: Vec<Vec<String>>) -> Vec<Vec<String>> {
    let says = |column: usize| {
        column == 0 || rows.iter().skip(1).any(|row| !matches!(row[column].as_str(), "-" | "ok"))
    };
    let columns = rows.first().map_or(0, Vec::len);
    let kept: Vec<bool> = (0..columns).map(says).collect();
    for row in &mut rows {
        let mut kept = kept.iter();
        row.retain(|_| kept.next() != Some(&false));
    }
    rows
}

fn reach(host: &HostStatus) -> &'static str {
    match host.reach {
        Reach::Reached => "ok",
        Reach::Unreachable { .. } => "no answer",
        Reach::Denied { .. } if !host.unanswered.is_empty() => "slow",
        Reach::Denied { .. } => "denied",
    }
}

fn data(etcd: &EtcdHost) -> String {
    match &etcd.data.content {
        DataContent::Missing => "missing".to_owned(),
        DataContent::Empty => "empty".to_owned(),
        DataContent::Present { db_bytes, .. } => {
            // The file grows in steps of 16 MiB, so its size differs between members with the same data.
            let reported = etcd.own_view.as_ref().map_or(0, |view| view.db_size.unsigned_abs());
            rrecover_base::units::mebibytes(if reported > 0 { reported } else { *db_bytes })
        }
        DataContent::Damaged { .. } => "damaged".to_owned(),
    }
}

fn clock(offset_ms: i64) -> String {
    let way = if offset_ms < 0 { "behind" } else { "ahead of" };
    let offset = offset_ms.unsigned_abs();
    format!("the host's clock is {}.{:03} s {way} this machine's", offset / 1000, offset % 1000)
}

/// The state of a member whose storage is not lost, because it can be salvaged.
pub(super) const DAMAGED: &str = "data damaged";

/// A member's state in words.
pub(super) fn member(verdict: MemberVerdict) -> &'static str {
    match verdict {
        MemberVerdict::Healthy => "healthy",
        MemberVerdict::Learner => "learner",
        MemberVerdict::NoQuorumSurvivor => "no leader",
        MemberVerdict::EtcdDown => "etcd down",
        MemberVerdict::StorageLost => "storage lost",
        MemberVerdict::Corrupt => "corrupt",
        MemberVerdict::NoSpace => "no space",
        MemberVerdict::CertExpired => "certificate expired",
        MemberVerdict::CertMismatch => "certificate refused",
        MemberVerdict::ClockSkew => "clock wrong",
        MemberVerdict::Unstarted => "never started",
        MemberVerdict::ForeignCluster => "old data",
        MemberVerdict::HostDown => "unreachable",
        MemberVerdict::ServingWithoutSsh => "healthy, no SSH",
        MemberVerdict::Denied => "no access",
        MemberVerdict::NotAMember => "not a member yet",
        MemberVerdict::Unknown => "unknown",
    }
}
