//! Tests the advice for every cluster of the decision tables: the first option loses the least data, and following it
//! is not refused.

use super::lab::{Lab, five, lab, peer, three};
use super::{
    decided, embedded, hold, openshift4, quorum_kept, quorum_lost, restore, resume, stacked,
};
use crate::assess::assess;
use crate::decision::Action;
use rrecover_diagnosis::remedy::Remedy;
use rrecover_diagnosis::verdict::{Diagnosis, Verdict};
use rrecover_state::goal::{Goal, Removal};
use rrecover_state::kube::status::Certificate;
use rrecover_state::paths::Deployment;
use rrecover_state::status::{
    Alarm, DataCopy, Directory, EtcdHost, LogSign, PeerAnswer, StoredMember, Tools,
};

const PLAY: &str = "rrecover play recover-control-plane";

/// As `diagnose` looks: nobody has named a snapshot or a limit.
pub(super) fn every_lab() -> Vec<(&'static str, Lab)> {
    let tables = [
        embedded::labs(),
        openshift4::labs(),
        hold::labs(),
        quorum_kept::labs(),
        quorum_lost::labs(),
        restore::labs(),
        resume::labs(),
        stacked::labs(),
    ];
    let mut labs = tables.concat();
    for (_, lab) in &mut labs {
        (lab.wanted.snapshot, lab.wanted.limit, lab.wanted.consent.unattended) =
            (None, None, false);
        (lab.wanted.goal, lab.wanted.consent.trust_declared) = (Goal::Recover, false);
    }
    labs
}

pub(super) fn diagnosis(lab: &Lab) -> Diagnosis {
    assess(&lab.wanted(), &lab.status())
}

/// Everything in a way that can be typed, in its order.
pub(super) fn commands(way: &Remedy) -> Vec<String> {
    let text = way.to_string();
    if way.what.is_empty() && way.loses.is_empty() {
        return vec![text];
    }
    let marked = text.split('`').skip(1).step_by(2);
    marked.filter(|text| text.starts_with("rrecover ")).map(str::to_owned).collect()
}

/// The hosts that are to come back online: as many as it takes.
fn back_online(text: &str) -> Option<Vec<String>> {
    let (_, rest) = text.split_once("bring ")?;
    let (who, _) = rest.split_once(" back online")?;
    let (count, who) = match who.split_once(" of ") {
        Some((count, who)) => (count.parse().unwrap(), who),
        None if who.contains(" or ") => (1, who),
        None => (usize::MAX, who),
    };
    let who = who.replace(" and ", ", ").replace(" or ", ", ");
    Some(who.split(", ").take(count).map(|name| name.replace("etcd", "node")).collect())
}

/// What the lab is after somebody did as they were told; `None` where that is not for a table to say.
pub(super) fn followed(lab: &Lab, way: &Remedy) -> Option<Lab> {
    let mut lab = lab.clone();
    if let Some(hosts) = back_online(&way.what).filter(|_| way.loses.is_empty()) {
        let known = lab.names();
        for host in hosts.iter().filter(|host| known.contains(host)) {
            lab = lab.up(host);
        }
        return Some(lab);
    }
    if way.what.starts_with("free up disk space") || way.command.contains("--identity") {
        return None;
    }
    for command in commands(way) {
        let words: Vec<&str> = command.split(' ').collect();
        lab = match words.as_slice() {
            ["rrecover", "inventory", "mark-broken", host] => lab.declared(host),
            ["rrecover", "inventory", "unmark", host] => lab.unmarked(host),
            ["rrecover", "inventory", "remove", host] => lab.unlisted(host),
            ["rrecover", "inventory", "add", host, "--group", "etcd"] => lab.added(host),
            ["rrecover", "play", "recover-control-plane", options @ ..] => options
                .iter()
                .filter(|word| **word != "-e")
                .fold(lab, |lab, option| given(lab, option)),
            _ => return None,
        };
    }
    (!commands(way).is_empty()).then_some(lab)
}

fn given(lab: Lab, option: &str) -> Lab {
    match option.split_once('=').unwrap() {
        ("rr_fence_confirmed", hosts) => lab.fenced(&hosts.split(',').collect::<Vec<_>>()),
        ("etcd_snapshot", _) => lab.snapshot(400),
        ("trust_declared", _) => lab.trust(),
        ("rr_restore_from", host) => lab.restore_from(host),
        (other, _) => panic!("`{other}` is advised, and nobody follows it here"),
    }
}

/// All that is wrong with the advice on one cluster.
fn faults(lab: &Lab) -> Vec<String> {
    let seen = diagnosis(lab);
    let mut faults = Vec::new();
    let lossy = seen.ways.iter().position(|way| !way.loses.is_empty()).unwrap_or(seen.ways.len());
    if seen.ways[lossy..].iter().any(|way| way.loses.is_empty()) {
        faults.push("a way that loses something stands before one that does not".to_owned());
    }
    let acts = decided(lab).is_ok_and(|decision| decision.action != Action::Nothing);
    let Some(first) = seen.ways.first() else {
        if acts || !seen.next.starts_with("nothing") {
            faults.push(format!("there is something to do: {}", seen.next));
        }
        return faults;
    };
    if let Some(after) = followed(lab, first) {
        if back_online(&first.what).is_some() {
            // What was stopped, or started without a quorum, still has to come up.
            let after = diagnosis(&after);
            let there = after.quorum.present || after.verdict == Verdict::QuorumLostRecoverable;
            if first.what.contains("quorum again") && !there {
                faults.push("there is no quorum".to_owned());
            }
        } else if let Err(refusal) = decided(&after) {
            faults.push(format!("it is refused: {}", refusal.reason));
        }
    }
    if first.command == PLAY && !acts {
        faults.push("there is nothing to play".to_owned());
    }
    faults
}

#[test]
fn the_first_way_loses_the_least_and_is_not_refused() {
    let mut wrong = String::new();
    for (name, lab) in every_lab() {
        for fault in faults(&lab) {
            let ways: Vec<String> = diagnosis(&lab).ways.iter().map(ToString::to_string).collect();
            wrong.push_str(&format!("{name}: {fault}\n    {}\n", ways.join("\n    ")));
        }
    }
    assert!(wrong.is_empty(), "\n{wrong}");
}

#[test]
fn no_member_with_good_data_is_given_up_because_its_quota_is_used_up() {
    let used_up = three().alarm("node2", Alarm::NoSpace).alarm("node3", Alarm::NoSpace);
    let seen = diagnosis(&used_up);
    assert!(seen.sentence.contains("etcd takes no writes"), "{}", seen.sentence);
    assert_eq!(seen.ways.len(), 1, "{:?}", seen.ways);
    assert!(seen.next.contains("`rrecover play maintain-etcd`"), "{}", seen.next);
    assert!(!seen.next.contains("broken"), "{}", seen.next);
}

#[test]
fn whoever_can_switch_a_host_on_is_told_that_first() {
    let seen = diagnosis(&three().dead("node1").wiped("node2").at("node3", 5, 2000, 1234));
    let ways: Vec<String> = seen.ways.iter().map(ToString::to_string).collect();
    assert_eq!(
        ways,
        [
            "bring node1 back online: with node3, there are enough members for quorum, and nothing is lost",
            "only if node1 is permanently gone, or certain to stay powered off: `rrecover play \
             recover-control-plane -e rr_fence_confirmed=node1`, which loses writes after revision 1234 of \
             node3, if any",
        ]
    );
    assert_eq!(seen.next, ways[0]);
}

#[test]
fn all_is_well_only_where_one_may_fail() {
    const WELL: &str = "nothing: all is well";
    let untried = |etcd: &mut EtcdHost| {
        let answer = PeerAnswer::NotChecked { reason: "no answer".to_owned() };
        etcd.peers.answers.insert(peer(1), answer);
    };
    for (name, lab, says) in vec![
        ("whole", three(), WELL),
        ("not all checked", three().etcd("node2", untried), "nothing (some checks did not run)"),
        ("alone, as it shall be", lab(1), WELL),
        (
            "whole, one host was given up",
            lab(4).dead("node4").moved("node4").no_member("node4"),
            WELL,
        ),
        (
            "two of two, and the third host is dead",
            three().dead("node3").declared("node3").no_member("node3"),
            "bring node3 back online",
        ),
        (
            "two that nobody has seen since a restore",
            three().dead("node2").dead("node3").restored_on("node1"),
            "bring node2 and node3 back online one at a time, each followed by",
        ),
        ("healthy and marked broken", three().declared("node2"), "rrecover inventory unmark node2"),
        (
            "healthy again by a run, and marked broken",
            three().declared("node2").marked("node2"),
            "rrecover inventory unmark node2",
        ),
        ("two members", lab(2), "add a third host"),
        (
            "two members of RKE",
            lab(2).laid_out(None, Deployment::Container),
            "give a third host the role `etcd` in `cluster.yml`, then run `rke up`",
        ),
        ("no SSH", three().serving("node2"), "restore SSH access to node2"),
        ("a wrong clock", three().clock("node2", -3000), "set the clock of node2"),
        ("a member of no host", three().unlisted("node3"), "add etcd3 to the group `etcd`"),
    ] {
        let next = diagnosis(&lab).next;
        assert!(next.contains(says), "{name}: {next}");
    }
}

#[test]
fn a_member_that_never_started_loses_nothing() {
    let lab = lab(1).unstarted("node2");
    let seen = diagnosis(&lab);
    assert!(seen.sentence.contains("no data is"), "{}", seen.sentence);
    let next = "continue without node2, which never started; nothing is lost";
    assert_eq!((seen.ways[0].what.as_str(), seen.ways[0].command.as_str()), (next, PLAY));
    let decision = super::decision(&lab);
    assert_eq!(decision.etcd.restore.unwrap().expected_loss, "");
    assert!(decision.confirm[0].contains("nothing is lost"), "{:?}", decision.confirm);
    // Of five with two dead and one that never started, the most advanced has every write.
    let more =
        five().dead("node5").declared("node5").unstarted("node6").dead("node4").declared("node4");
    assert_eq!(super::decision(&more).etcd.restore.unwrap().expected_loss, "");
}

#[test]
fn what_is_due_soon_is_no_all_clear() {
    const DAY: i64 = 86_400;
    let next = |change: fn(&mut EtcdHost)| {
        let lab = three();
        let mut status = lab.status();
        // The lab looks at the beginning of time.
        change(status.hosts["node2"].etcd.as_mut().unwrap());
        let seen = assess(&lab.wanted(), &status);
        assert_eq!(seen.verdict, Verdict::Ok);
        seen.next
    };
    let certificate = next(|etcd| {
        etcd.certificates = vec![Certificate {
            path: "/etc/ssl/etcd/ssl/member-node2.pem".to_owned(),
            common_name: String::new(),
            issued_by: String::new(),
            not_before: -300 * DAY,
            not_after: 5 * DAY,
            written: 0,
            has_key: true,
            authority: None,
        }];
    });
    let renew = "renew the etcd certificates on node2, the first of which expires on 1970-01-06 [certificates-expire]: `rrecover play \
                 recover-certificates`";
    assert_eq!(certificate, renew);
    let tool = next(|etcd| {
        let version = Some("3.6.4".to_owned());
        etcd.tools = Tools { etcd: version.clone(), etcdctl: version, ..Tools::default() };
    });
    assert!(tool.starts_with("install `etcdutl` 3.6.4 on node2; without it"), "{tool}");
    let other = next(|etcd| etcd.stored.members = Some(stored(0x77, false)));
    assert!(other.contains("the database on node2 has etcd119 (77), which was removed"), "{other}");
    assert!(other.ends_with("`rrecover play update-etcd -e etcd_programs=DIRECTORY`"), "{other}");
    let in_pod = next(|etcd| {
        etcd.deployment = Some(rrecover_state::paths::Deployment::Kubeadm);
        etcd.stored.members = Some(stored(0x77, false));
    });
    assert!(in_pod.ends_with("3.5.26 repairs the list at its first start"), "{in_pod}");
    let refused = next(|etcd| etcd.stored.members = Some(stored(0xe3, true)));
    assert!(
        refused.contains("replace the member on node2: its database wrongly lists etcd227"),
        "{refused}"
    );
    let disk = next(|etcd| etcd.data.size_bytes = Some(1 << 40));
    assert!(disk.contains("free up disk space on node2"), "{disk}");
    let full = next(|etcd| (etcd.data.size_bytes, etcd.data.free_bytes) = (Some(1 << 40), Some(0)));
    assert!(full.contains("on node2: etcd has no space for its next WAL file"), "{full}");
    let loose = next(|etcd| {
        sized(etcd, 90);
        let fullest = Directory { path: "/registry/events/".to_owned(), keys: 7, bytes: 9 << 20 };
        etcd.own_view.as_mut().unwrap().fullest = Some(fullest);
    });
    assert!(loose.contains("the data is in `/registry/events/`: 7 keys, 9.0 MiB"), "{loose}");
    assert!(
        loose.contains("nearly reached its quota") && loose.contains("maintain-etcd"),
        "{loose}"
    );
}

/// A member that a database has, and whether also among the removed ones.
fn stored(id: u64, removed: bool) -> Vec<StoredMember> {
    vec![StoredMember { id, name: format!("etcd{id}"), removed, ..StoredMember::default() }]
}

/// A database of so many bytes, with a quota of 100.
fn sized(etcd: &mut EtcdHost, size: i64) {
    let view = etcd.own_view.as_mut().unwrap();
    (view.db_size, view.db_size_quota) = (size, 100);
}

#[test]
fn a_removed_member_is_taken_out_of_the_file_that_its_installer_reads() {
    let by_hand = "take `etcd` out of the `role` of node3 in `cluster.yml`, then run `rke up`";
    for (deployment, next) in [
        (Deployment::Host, "rrecover inventory remove node3 --group etcd"),
        (Deployment::Container, by_hand),
    ] {
        let lab = three().stopped("node3").no_member("node3").laid_out(None, deployment);
        let mut wanted = lab.wanted();
        let hosts = vec!["node3".to_owned()];
        wanted.goal = Goal::Remove(Removal { hosts, reset: false, only_etcd: true });
        let said = assess(&wanted, &lab.status()).next;
        assert!(said.contains(next), "{said}");
    }
}

#[test]
fn members_that_crash_are_quoted_and_not_promised_to_start() {
    let crashing = |lab: Lab, name: &str| {
        lab.failed(name, &[])
            .etcd(name, |etcd| etcd.log.crash = Some("open /db: permission denied".into()))
    };
    let found = diagnosis(&three().each(&["node2", "node3"], crashing));
    assert_eq!(found.sentence, "quorum is lost, as etcd crashes on node2 and node3");
    assert_eq!(
        found.findings[1].reasons,
        ["etcd exits at every start: open /db: permission denied"]
    );
    assert!(found.ways[0].what.contains("owner and mode"), "{:?}", found.ways);
}

#[test]
fn a_damaged_database_is_never_offered_although_it_is_the_newest() {
    let damaged = |lab: Lab, name: &str| {
        lab.stopped_at(name, 900)
            .failed(name, &[LogSign::DiskBroken])
            .etcd(name, |etcd| etcd.stored.database_damaged = true)
    };
    let some = diagnosis(&three().stopped_at("node1", 5).each(&["node2", "node3"], damaged));
    let commands: Vec<&str> = some.ways.iter().map(|way| way.command.as_str()).collect();
    assert_eq!(commands, [format!("{PLAY} -e rr_restore_from=node1")]);
    let path = "/etc/kubernetes/tmp/kubeadm-backup-etcd-1/etcd";
    let copy = DataCopy {
        kind: "directory".into(),
        host: Some("node1".into()),
        path: path.into(),
        at: 1,
        revision: Some(4),
    };
    let all = three().each(&["node1", "node2", "node3"], damaged);
    let all = diagnosis(&all.etcd("node1", |etcd| etcd.marks.copies = vec![copy]));
    assert_eq!(all.verdict, Verdict::QuorumLostNoData);
    assert!(all.ways[0].what.contains(path), "{:?}", all.ways);
}

#[test]
fn of_two_clusters_the_replaced_one_is_the_first_to_stop() {
    let found = diagnosis(&three().restored_on("node1").straggler("node2").straggler("node3"));
    assert!(found.ways[0].command.contains("node2,node3"), "{:?}", found.ways);
}

#[test]
fn the_installer_is_not_advised_if_it_would_build_an_empty_cluster() {
    let lab = three().laid_out(Some("rke1"), Deployment::Container);
    let found = diagnosis(&lab.each(&["node1", "node2", "node3"], Lab::reinstalled));
    assert_eq!(found.verdict, Verdict::QuorumLostNoData);
    assert!(found.ways.iter().all(|way| !way.what.contains("rke up")), "{:?}", found.ways);
}
